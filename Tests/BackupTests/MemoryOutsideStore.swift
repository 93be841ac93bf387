import Engines
import NIOCore
import Synchronization

final class MemoryOutsideStore: OutsideStore {
    private struct State {
        var objects: [String: ByteBuffer] = [:]
        var failure: OutsideStoreError?
        var gets: [(key: String, range: Range<UInt64>?)] = []
        var listingsHang = false
        var hungCount = 0
    }

    private actor Stream: OutsideStream {
        var rest: ByteBuffer

        init(_ bytes: ByteBuffer) { rest = bytes }

        /// The second piece of a segment ends within the first checksum.
        func next() async throws(OutsideStoreError) -> ByteBuffer? {
            rest.readableBytes == 0 ? nil : rest.readSlice(length: min(rest.readableBytes, 65_537))
        }
    }

    private let state = Mutex(State())

    var objects: [String: ByteBuffer] {
        get { state.withLock { $0.objects } }
        set { state.withLock { $0.objects = newValue } }
    }

    /// Every request fails with it.
    var failure: OutsideStoreError? {
        get { state.withLock { $0.failure } }
        set { state.withLock { $0.failure = newValue } }
    }

    /// Without those of the marker, which the probe reads at any time.
    var gets: [(key: String, range: Range<UInt64>?)] {
        get { state.withLock { $0.gets } }
        set { state.withLock { $0.gets = newValue } }
    }

    /// A listing that begins meanwhile ends only when its task is cancelled.
    var listingsHang: Bool {
        get { state.withLock { $0.listingsHang } }
        set { state.withLock { $0.listingsHang = newValue } }
    }

    var hungCount: Int { state.withLock { $0.hungCount } }

    /// Puts an empty object as another client would, whatever `failure` says.
    func plant(_ key: String) { state.withLock { $0.objects[key] = ByteBuffer() } }

    func put(_ key: String, _ bytes: ByteBuffer) async throws(OutsideStoreError) {
        if let failure { throw failure }
        state.withLock { $0.objects[key] = bytes.slice() }
    }

    func get(_ key: String, range: Range<UInt64>?) async throws(OutsideStoreError) -> any OutsideStream {
        if let failure { throw failure }
        if !key.hasPrefix("stores/") { state.withLock { $0.gets.append((key, range)) } }
        guard let bytes = objects[key]?.slice() else { throw OutsideStoreError(.missing, "NoSuchKey") }
        let part = (range ?? 0..<UInt64.max).clamped(to: 0..<UInt64(bytes.readableBytes))
        return Stream(bytes.getSlice(at: Int(part.lowerBound), length: part.count) ?? ByteBuffer())
    }

    func list(prefix: String, after key: String?) async throws(OutsideStoreError) -> OutsidePage {
        if let failure { throw failure }
        if listingsHang {
            state.withLock { $0.hungCount += 1 }
            try? await Task.sleep(for: .seconds(3600))
            throw OutsideStoreError(.slow, "no answer")
        }
        let found = objects.filter { $0.key.hasPrefix(prefix) && $0.key > key ?? "" }.sorted { $0.key < $1.key }
        return OutsidePage(found.prefix(1000).map { ($0.key, UInt64($0.value.readableBytes)) }, isLast: found.count <= 1000)
    }

    func delete(_ keys: [String]) async throws(OutsideStoreError) -> Set<String> {
        if let failure { throw failure }
        state.withLock { state in for key in keys { state.objects[key] = nil } }
        return Set(keys)
    }
}
