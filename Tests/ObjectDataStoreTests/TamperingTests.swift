import FileAccess
import FileAccessTestKit
import ObjectDataStore
import Synchronization
import Testing

@Suite struct TamperingTests {
    /// It takes four writes, none of them beside another: the header, two batches and the trailer.
    private let content = pseudoRandomBytes(ObjectDataWriter.batchByteCount + 77)

    @Test("A temporary file that is truncated after any of its writes is not published", arguments: 1...4)
    func truncation(afterWrite number: Int) async throws {
        try await StoreFixture.run { fixture in
            let writeCount = Mutex(0)
            let disk = SlowDisk(fixture.disk) { file throws(FileSystemError) in
                guard file.path.hasPrefix("\(StoreFixture.root)/tmp/") else { return }
                let count = writeCount.withLock { count in
                    count += 1
                    return count
                }
                if count == number { try file.truncate(to: file.byteCount() - 1) }
            }
            let store = try fixture.open(through: disk)
            let error = await #expect(throws: ObjectDataStoreError.self) { try await store.store(content) }
            #expect(String(describing: error).contains("truncated"))
            #expect(try fixture.bodyPaths() + fixture.temporaryNames() == [])
        }
    }

    @Test("A file system that reports a new size only after a sync does not fail uploads")
    func lateSizes() async throws {
        try await StoreFixture.run { fixture in
            let store = try fixture.open(through: SlowDisk(fixture.disk, reportsSizesLate: true))
            let body = try await store.store(content)
            #expect(try await store.readAll(body) == content)
        }
    }
}
