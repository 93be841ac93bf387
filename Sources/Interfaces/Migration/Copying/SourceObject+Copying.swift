import Crypto
import MetadataState
import S3Requests
import SharedOperations

/// Where one version is copied to: an S3 endpoint, the engine, or a file.
package protocol CopyTarget: Sendable {
    associatedtype Upload: Sendable
    associatedtype Part: Sendable

    /// Whether the copy is made with a lock.
    func locks(_ object: SourceObject) -> Bool
    /// Whether the MD5 of each piece must be known before it is sent, even if that takes another reading.
    func needsMD5(_ object: SourceObject) -> Bool
    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws
    func beginUpload(_ object: SourceObject) async throws -> Upload
    func putPart(_ number: UInt16, _ bytes: SourceBytes, of upload: Upload) async throws -> Part
    func complete(_ upload: Upload, _ parts: [Part], of object: SourceObject) async throws
    func abort(_ upload: Upload) async
}

extension CopyTarget {
    package func needsMD5(_ object: SourceObject) -> Bool { false }
}

extension SourceObject {
    /// Copies it in the parts that it was uploaded in, so that the copy has the same ETag. With wrong bytes it never appears.
    /// Nothing is written before the source has confirmed its first answer.
    /// A locked copy cannot be taken back, so without a checksum its bytes must come the same way twice.
    /// - Returns: whether the source has a checksum to compare with.
    package func copy<Target: CopyTarget>(to target: Target, progress: @escaping @Sendable (Int) -> Void = { _ in })
        async throws
        -> Bool
    {
        _ = try attributes()
        if etag.partCount == 0, size <= SourceHead.partByteCounts.upperBound || fixedSizes != nil {
            return try await copyWhole(to: target, progress)
        }
        try await confirm()
        let original = try await originalParts()
        let upload = try await target.beginUpload(self)
        do {
            let ranges = original ?? evenParts
            var (parts, sum) = ([EntityTag](), PartsChecksum(head.checksum, areOriginal: original != nil))
            var stored: [Target.Part] = []
            for range in ranges {
                try await retrying(with: origin.backoff) {
                    let md5 = target.needsMD5(self) ? try await md5(of: range) : nil
                    let part = try await bytes(range, checks: .init(md5: md5, summer: sum.nextSummer), progress: progress)
                    stored.append(try await target.putPart(UInt16(parts.count + 1), part, of: upload))
                    parts.append(await part.md5)
                    sum.add(await part.summer)
                }
            }
            let isChecked = try check(parts, areOriginal: original != nil, sum)
            if !isChecked, target.locks(self) || head.digest == .likely && original != nil && etag.partCount > 1 {
                for (range, part) in zip(ranges, parts) {
                    guard try await md5(of: range) == part else { throw MigrationError.mismatch }
                }
            }
            try await target.complete(upload, stored, of: self)
            return isChecked
        } catch {
            // In a task of its own, because this one may be cancelled.
            await Task { await target.abort(upload) }.value
            throw error
        }
    }

    private func copyWhole(to target: some CopyTarget, _ progress: @escaping @Sendable (Int) -> Void) async throws -> Bool {
        var checks = SourceBytes.Checks(summer: ContentHasher(md5: false, checksum: head.checksum?.algorithm))
        checks.checksum = head.checksum
        if head.digest == .certain || head.digest == .likely && (head.checksum == nil || target.needsMD5(self)) {
            checks.md5 = etag
        }
        let isChecked = checks.md5 != nil || checks.checksum != nil
        if !isChecked && target.locks(self) || checks.md5 == nil && target.needsMD5(self) { checks.md5 = try await md5() }
        let first = SourceBytes(try await origin.openConfirming(), byteCount: size, checks: checks, progress: progress)
        do { try await target.put(self, first) } catch {
            guard head.digest == .likely, checks.md5 != nil, await first.hasMismatched else { throw error }
            // Either the tag is no MD5, or the bytes were damaged on their way. Then they do not come the same way twice.
            checks.md5 = await first.md5
            try await target.put(self, try await bytes(0..<size, checks: checks, progress: progress))
            return false
        }
        return isChecked
    }

    /// - Returns: whether the source has a checksum to compare with.
    private func check(_ parts: [EntityTag], areOriginal: Bool, _ sum: PartsChecksum) throws -> Bool {
        if etag == EntityTag(md5: Array(Insecure.MD5.hash(data: parts.flatMap(\.digest))), partCount: UInt16(parts.count)) {
            return true
        }
        if let matches = sum.matches {
            guard matches else { throw MigrationError.mismatch }
            return true
        }
        // MinIO with `--no-compat` gives objects of one piece a random tag that ends in -1.
        guard head.digest != .absent, areOriginal, etag.partCount > 1 else { return false }
        guard head.digest == .likely else { throw MigrationError.mismatch }
        return false
    }

    private var evenParts: [Range<UInt64>] {
        let step = max(64 << 20, size / SourceHead.partCountMax + 1)
        return stride(from: 0, to: max(size, 1), by: Int(step)).map { $0..<min($0 + step, size) }
    }

    /// Nil: they are unknown, or could not be parts of an upload.
    private func originalParts() async throws -> [Range<UInt64>]? {
        if let fixedSizes { return Self.ranges(of: fixedSizes) }
        guard (2...SourceHead.partCountMax).contains(UInt64(etag.partCount)) else {
            return size <= SourceHead.partByteCounts.upperBound ? [0..<size] : nil
        }
        guard let sizes = try await origin.partSizes(), sizes.count == etag.partCount, sizes.reduce(0, +) == size,
            sizes.dropLast().allSatisfy(SourceHead.partByteCounts.contains),
            (1...SourceHead.partByteCounts.upperBound).contains(sizes[sizes.count - 1])
        else { return nil }
        return Self.ranges(of: sizes)
    }

    private static func ranges(of sizes: [UInt64]) -> [Range<UInt64>] {
        sizes.reduce(into: []) { parts, count in
            let start = parts.last?.upperBound ?? 0
            parts.append(start..<start + count)
        }
    }
}
