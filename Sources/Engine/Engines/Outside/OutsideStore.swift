package import NIOCore

/// A bucket of another S3 server that holds large bodies. Keys are relative to the configured prefix.
///
/// Reads and listings must show every write that has been acknowledged. Conditional writes are not needed. Each call retries by
/// itself for a bounded time, and ends when its task is cancelled. A call that fails may still take effect, even later.
package protocol OutsideStore: Sendable {
    /// Where the keys are, for messages to the operator.
    var location: String { get }

    func put(_ key: String, _ bytes: ByteBuffer) async throws(OutsideStoreError)
    /// - Parameter range: nil for the whole object. The stream ends early if the object does.
    func get(_ key: String, range: Range<UInt64>?) async throws(OutsideStoreError) -> any OutsideStream
    /// One page, in ascending order. It is empty only at the end.
    func list(prefix: String, after key: String?) async throws(OutsideStoreError) -> OutsidePage
    /// - Returns: the keys that the store has confirmed to be gone, including those that never existed.
    func delete(_ keys: [String]) async throws(OutsideStoreError) -> Set<String>
    /// Like `delete`, but without a retry, whose success would hide an earlier attempt that may still arrive.
    func deleteOnce(_ keys: [String]) async throws(OutsideStoreError) -> Set<String>

    /// The same store with two keys to a page, so that a check sees truncated listings.
    var withShortPages: any OutsideStore { get }
    /// Finds out whether the store refuses damaged uploads.
    func checkUploads() async throws(OutsideStoreError) -> [OutsideStoreCheck.Finding]
    /// Looks for settings of the bucket that would defeat us. It only reads, and throws if the store gives no answer.
    func checkBucket() async throws(OutsideStoreError) -> [OutsideStoreCheck.Finding]
}

extension OutsideStore {
    package var location: String { "the bucket" }
    package var withShortPages: any OutsideStore { self }

    package func deleteOnce(_ keys: [String]) async throws(OutsideStoreError) -> Set<String> { try await delete(keys) }
    package func checkUploads() async throws(OutsideStoreError) -> [OutsideStoreCheck.Finding] { [] }
    package func checkBucket() async throws(OutsideStoreError) -> [OutsideStoreCheck.Finding] { [] }
}

/// The bytes of one GET, as they arrive. Used by one task at a time. Releasing it ends the request.
package protocol OutsideStream: AnyObject, Sendable {
    /// Returns nil at the end. A broken transfer is resumed or reported as an error, and never looks like the end.
    func next() async throws(OutsideStoreError) -> ByteBuffer?
}

package struct OutsidePage: Sendable {
    package var entries: [(key: String, byteCount: UInt64)]
    package var isLast: Bool

    package init(_ entries: [(key: String, byteCount: UInt64)], isLast: Bool) {
        (self.entries, self.isLast) = (entries, isLast)
    }
}

package struct OutsideStoreError: Error, Hashable, CustomStringConvertible {
    package enum Kind: String, Sendable, CaseIterable {
        /// The store says that the key does not exist. A missing bucket, or a proxy's 404, is `failed`.
        case missing
        case unreachable, slow, throttled, full, denied, failed
    }

    package var kind: Kind
    /// For the operator. It never contains a secret.
    package var description: String

    package init(_ kind: Kind, _ description: String) { (self.kind, self.description) = (kind, description) }
}
