import BodyIdentity
import MetadataState
import Testing

/// These work on the bucket "b".
extension ApplyHarness {
    /// For changes that must succeed.
    @discardableResult
    mutating func makeEach(_ changes: [MetadataChange]) throws -> [MetadataReply] {
        try commit(changes.map { .change($0) }).flatMap(\.results).map { try $0.get() }
    }

    /// Each part has a body of its own.
    mutating func upload(_ key: String, parts count: UInt16, external: Bool) throws -> MultipartUploadReference {
        let upload = try begin(key)
        let parts = (1...count).map { (number: UInt16) -> MetadataChange in
            let id = index + UInt64(number)
            let description = "\(id)" + String(repeating: ".", count: 195)
            return Sample.part(upload, number, external ? Sample.external(description) : Sample.stored(id, length: 5 << 20))
        }
        try makeEach(parts)
        return upload
    }

    mutating func putObject(_ key: String, parts count: UInt16, external: Bool, lease: LeaseReference? = nil) throws {
        let upload = try upload(key, parts: count, external: external)
        try make(Sample.complete(upload, Array(1...count), conditions: WriteConditions(lease: lease)))
    }

    /// Works off all tasks. Each step is first lost in a crash, and the state is checked before and after it.
    mutating func tidy() throws {
        try expectConsistent()
        while let task = try reader.partTasks().last {
            try abandon([.change(.tidyParts(.run([task])))])
            try make(.tidyParts(.run([task])))
            try expectConsistent()
        }
    }

    func storedBodyIDs() throws -> [BodyID] { try reader.localBodies(after: nil, recordCountMax: .max).bodies.map(\.id) }
}
