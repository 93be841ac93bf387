import Dispatch
import FileAccess
package import Logging
package import MetadataState
import Synchronization

/// Keeps buckets' documents for event listeners, which still need them after a bucket is deleted.
/// Each account gets a little memory, and beyond that a file without a name. Any thread.
package final class BucketCopies: Sendable {
    /// How many of an account's deleted buckets a reader of the feed keeps. Each takes memory besides its documents.
    package static let deletedCountMax = 100_000
    /// Ordinary accounts never need the disk.
    private static let memoryByteCountMax = 1 << 20
    /// More than the largest policies of 100,000 buckets.
    private static let fileByteCountMax: UInt64 = 8 << 30
    /// Slots are multiples of this, so that a free one is likely to fit again.
    private static let blockByteCount = 1 << 10

    fileprivate enum Content: Sendable {
        case empty
        case inMemory([UInt8])
        case inFile(offset: UInt64, byteCount: Int)
        case missing
    }

    private struct Share: Sendable {
        var memoryByteCount = 0
        var file: (any File)?
        var end: UInt64 = 0
        var slotCount = 0
        /// By the size of the slot.
        var freeOffsets: [Int: [UInt64]] = [:]
        var isFailing = false
    }

    private let directory: String
    private let reservedByteCount: UInt64
    private let logger: Logger
    private let shares = Mutex<[String: Share]>([:])
    /// So that copies share their strings.
    private let owners = Mutex<Set<Owner>>([])
    private let queue = DispatchQueue(label: "bucket-copies")

    /// - Parameter reservedByteCount: of the disk, which the files leave free.
    package init(directory: String, reservedByteCount: UInt64, logger: Logger) {
        (self.directory, self.reservedByteCount, self.logger) = (directory, reservedByteCount, logger)
    }

    /// - Parameter account: whose room it takes. If there is none left, the copy lacks the documents.
    package func copy(_ bucket: BucketInfo, with documents: BucketDocuments, for account: String) async -> BucketCopy {
        let owner = owners.withLock { $0.insert(bucket.owner).memberAfterInsert }
        let payer = account == owner.canonicalID ? owner.canonicalID : account
        let content = documents.isEmpty ? Content.empty : await store(documents.encode(), for: account)
        return BucketCopy(bucket, owner: owner, content: content, account: payer, copies: self)
    }

    private func store(_ bytes: [UInt8], for account: String) async -> Content {
        let fits = withShare(of: account) { share -> Bool in
            guard share.memoryByteCount + bytes.count <= Self.memoryByteCountMax else { return false }
            share.memoryByteCount += bytes.count
            return true
        }
        if fits { return .inMemory(bytes) }
        return await onQueue(for: account) { try self.write(bytes, for: account) } ?? .missing
    }

    /// - Returns: nil if there is no room.
    private func write(_ bytes: [UInt8], for account: String) throws -> Content? {
        let (fileSystem, size) = (POSIXFileSystem(), Self.slotSize(bytes.count))
        guard try fileSystem.availableByteCount(at: directory) > reservedByteCount else { return nil }
        let offset = withShare(of: account) { share -> UInt64? in
            let offset = share.freeOffsets[size]?.popLast() ?? share.end
            guard offset + UInt64(size) <= Self.fileByteCountMax else { return nil }
            share.end = max(share.end, offset + UInt64(size))
            share.slotCount += 1
            return offset
        }
        guard let offset else { return nil }
        let content = Content.inFile(offset: offset, byteCount: bytes.count)
        do { try file(of: account).write(bytes, at: offset) } catch {
            release(content, of: account)
            throw error
        }
        withShare(of: account) { $0.isFailing = false }
        return content
    }

    /// Only on the queue, and only while the account has a slot.
    private func file(of account: String) throws -> any File {
        if let file = withShare(of: account, { $0.file }) { return file }
        let path = directory + "/bucket-copies.tmp"
        let file = try POSIXFileSystem().open(path, .createIfMissing)
        try POSIXFileSystem().unlink(path)
        withShare(of: account) { $0.file = file }
        return file
    }

    fileprivate func read(_ content: Content, of account: String) async -> BucketDocuments? {
        switch content {
        case .empty: return BucketDocuments()
        case .missing: return nil
        case .inMemory(let bytes): return try? Self.decode(bytes)
        case .inFile(let offset, let byteCount):
            return await onQueue(for: account) { () throws -> BucketDocuments? in
                try Self.decode(try self.file(of: account).readBytes(at: offset, byteCount: byteCount))
            }
        }
    }

    fileprivate func release(_ content: Content, of account: String) {
        if case .inMemory(let bytes) = content { withShare(of: account) { $0.memoryByteCount -= bytes.count } }
        guard case .inFile(let offset, let byteCount) = content else { return }
        // Behind any read of the slot. Closing a large file also blocks.
        queue.async {
            _ = self.withShare(of: account) { share -> (any File)? in
                let file = share.file
                share.freeOffsets[Self.slotSize(byteCount), default: []].append(offset)
                share.slotCount -= 1
                if share.slotCount == 0 { (share.file, share.end, share.freeOffsets) = (nil, 0, [:]) }
                return file
            }
        }
    }

    private func onQueue<Value: Sendable>(for account: String, _ work: @escaping @Sendable () throws -> Value?) async -> Value?
    {
        let result = await withCheckedContinuation { (caller: CheckedContinuation<Result<Value?, any Error>, Never>) in
            queue.async { caller.resume(returning: Result { try work() }) }
        }
        var reason = "no room"
        do { if let value = try result.get() { return value } } catch { reason = "\(error)" }
        if !withShare(of: account, { $0.isFailing }) {
            logger.error(
                "Failed to keep a copy of a bucket's rules; deleting the bucket drops its listeners' pending events",
                metadata: ["account": "\(account)", "reason": "\(reason)"])
        }
        withShare(of: account) { $0.isFailing = true }
        return nil
    }

    private func withShare<Value: Sendable>(of account: String, _ body: @Sendable (inout Share) -> Value) -> Value {
        shares.withLock { body(&$0[account, default: Share()]) }
    }

    private static func slotSize(_ byteCount: Int) -> Int { (byteCount + blockByteCount - 1) / blockByteCount * blockByteCount }

    private static func decode(_ bytes: [UInt8]) throws -> BucketDocuments {
        let span = bytes.span
        return try BucketDocuments.decode(unsafe span.bytes)
    }
}

/// A bucket as it was once seen. Its room is free again when the last reference goes.
package final class BucketCopy: Sendable {
    /// `BucketInfo.documents`.
    package let version: CommitPosition?
    private let id: BucketID
    private let owner: Owner
    private let content: BucketCopies.Content
    package let account: String
    private let copies: BucketCopies

    fileprivate init(_ bucket: BucketInfo, owner: Owner, content: BucketCopies.Content, account: String, copies: BucketCopies) {
        (id, version, self.owner) = (bucket.id, bucket.documents, owner)
        (self.content, self.account, self.copies) = (content, account, copies)
    }

    deinit { copies.release(content, of: account) }

    /// Only the id, the name, the owner and the documents are those of the bucket.
    package func info(name: String) -> BucketInfo {
        BucketInfo(
            name: name, createdMilliseconds: 0, owner: owner, versioning: .enabled, location: "", documents: version, id: id)
    }

    /// Nil: there was no room for them, or the disk failed.
    package func documents() async -> BucketDocuments? {
        defer { withExtendedLifetime(self) {} }
        return await copies.read(content, of: account)
    }
}

extension BucketDocuments {
    package func only(_ kinds: [BucketDocumentKind]) -> BucketDocuments {
        var kept = BucketDocuments()
        for kind in kinds { kept[kind] = self[kind] }
        return kept
    }
}
