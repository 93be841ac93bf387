package import BodyIdentity
import KeyValueStore
import MetadataState
package import NIOPosix

/// The bodies whose files a node must have. Each page comes from the newest view, so a long pass pins no old state.
package struct BodyReferences: Sendable {
    private static let pageCount = 1_000

    private let publication: EnginePublication
    private let threads: NIOThreadPool

    package init(_ publication: EnginePublication, threads: NIOThreadPool) {
        (self.publication, self.threads) = (publication, threads)
    }

    /// The next bodies in the order of their ids, and an entry that the view shows. Lost bodies are left out. Empty at the end.
    package func page(after last: BodyID?) async throws -> (bodies: [StoredBody], index: UInt64) {
        var (cursor, index) = (last, UInt64.max)
        while true {
            let (page, applied) = try await read { [cursor] view -> ((bodies: [StoredBody], next: BodyID?), UInt64) in
                let reader = MetadataReader(view.snapshot, tier: .all)
                var page = try reader.localBodies(after: cursor, recordCountMax: Self.pageCount)
                if try !reader.lostBodies(after: cursor, countMax: 1).isEmpty {
                    try page.bodies.removeAll { try reader.isLost($0.id) }
                }
                return (page, view.applied.index)
            }
            WorkerContext.current?.advance()
            (cursor, index) = (page.next, min(index, applied))
            if !page.bodies.isEmpty || cursor == nil { return (page.bodies, index) }
            try Task.checkCancellation()
        }
    }

    /// Visits the bodies after `start`. Newer ones of an origin that it has entered are left out, or a busy origin would keep
    /// the pass from reaching the others and from ending.
    func pass(after start: BodyID?, while isWanted: () -> Bool = { true }, _ visit: (StoredBody) async throws -> Void)
        async throws
    {
        var (last, originEnd) = (start, BodyID?.none)
        while isWanted(), case let bodies = try await page(after: last).bodies, !bodies.isEmpty {
            for body in bodies {
                if originEnd?.origin != body.id.origin { originEnd = try await newest(from: body.id) }
                if let originEnd, body.id > originEnd {
                    last = BodyID(origin: originEnd.origin, sequence: .max)
                    break
                }
                try await visit(body)
                last = body.id
            }
        }
    }

    func byteCount(after id: BodyID) async throws -> UInt64 {
        var (total, last) = (UInt64(0), id)
        while true {
            try Task.checkCancellation()
            let bodies = try await page(after: last).bodies
            guard let next = bodies.last else { return total }
            last = next.id
            for body in bodies { total += body.length }
        }
    }

    /// Those of these bodies that have been deleted or moved out, or that a promotion has given up.
    func unneeded(among ids: [BodyID]) async throws -> [BodyID] {
        try await read { view in
            let reader = MetadataReader(view.snapshot, tier: .all)
            return try ids.filter { try reader.bodyReference($0)?.isLocal != true || reader.isLost($0) }
        }
    }

    /// The newest referenced body with the same origin as this one.
    private func newest(from id: BodyID) async throws -> BodyID {
        try await read { view in
            let end = KeySchema.body(BodyID(origin: id.origin, sequence: .max))
            let cursor = try view.snapshot.makeCursor(in: KeySchema.bodies, from: KeySchema.body(id), to: end, tier: .all)
            try cursor.seekToLast()
            guard cursor.isValid else { return id }
            return cursor.withKey { KeySchema.bodyID(in: $0) } ?? id
        }
    }

    func read<Value: Sendable>(_ body: @escaping @Sendable (EngineView) throws -> Value) async throws -> Value {
        let result: Result<Value, any Error>? = await threads.runBlocking { Result { try body(try publication.view()) } }
        guard let result else { throw CancellationError() }
        return try result.get()
    }
}
