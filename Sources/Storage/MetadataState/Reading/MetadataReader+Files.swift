package import BodyIdentity
import KeyValueStore

/// Which bodies have files on the nodes.
extension MetadataReader {
    /// Whether the body is local or on its way back. A node asks its newest view just before it deletes a file.
    package func needsFile(of id: BodyID) throws(MetadataReadError) -> Bool {
        guard let reference = try bodyReference(id) else { return false }
        if reference.isLocal { return true }
        return try move(of: id)?.target == .local
    }

    /// The local bodies among the next references, in the order of their ids. `next` is nil at the end.
    package func localBodies(
        after last: BodyID?, recordCountMax: Int
    ) throws(MetadataReadError) -> (bodies: [StoredBody], next: BodyID?) {
        let start: [UInt8] = last.map { KeySchema.body($0) + [0] } ?? []
        let end = KeySchema.body(BodyID(origin: .max, sequence: .max)) + [0]
        var cursor = try self.cursor(in: KeySchema.bodies, from: start, to: end)
        var (bodies, next) = ([StoredBody](), last)
        for _ in 0..<recordCountMax {
            guard cursor.isValid else { return (bodies, nil) }
            guard let id = cursor.withKey({ KeySchema.bodyID(in: $0) }) else {
                throw .failed(.corruption, "a body's key is malformed")
            }
            let reference = try cursor.decodeValue(BodyReference.decode)
            if reference.isLocal { bodies.append(StoredBody(id: id, length: reference.length)) }
            next = id
            try cursor.step()
        }
        return (bodies, next)
    }
}
