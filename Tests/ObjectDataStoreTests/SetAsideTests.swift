import BodyIdentity
import FileAccess
import FileAccessTestKit
import ObjectDataStore
import Testing

@Suite struct SetAsideTests {
    @Test("After a change of clusters, no body is deleted before the orphans are set aside")
    func setAside() async throws {
        try await StoreFixture.run { fixture in
            let earlier = try fixture.open()
            var ids: [BodyID] = []
            for byte: UInt8 in 0..<3 { ids.append(try await earlier.store([byte]).id) }
            try ObjectDataStore.keepOrphans(in: StoreFixture.root, fileSystem: fixture.disk)

            let store = try fixture.open()
            await store.delete([ids[0]])
            #expect(try await store.setAside([ids[0], ids[1]]))
            #expect(try await store.contains(ids) == [false, true, true])
            #expect(try await store.setAside(ids) == false)
            await store.delete(ids)
            #expect(try await store.sweep { $0.map { _ in false } }.foreignNameCount == 0)

            let kept = try ids.map {
                try fixture.disk.exists("\(StoreFixture.root)/set-aside/\(ObjectDataStore.Directory(of: $0))/\($0)")
            }
            #expect(kept == [true, true, false])
            #expect(try fixture.bodyPaths().isEmpty)
        }
    }
}
