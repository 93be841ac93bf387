package import Authorization
import Crypto
package import HTTP1Server
import MetadataState
import NIOHTTP1
package import SharedOperations
import TextFormats

extension S3Operations {
    package func renameObject(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        var source = try RenameSource(header: request.headers.first(name: RenameSource.header) ?? "", bucket: request.bucket)
        if request.headers.contains(where: { ASCIICase.hasPrefix($0.name, RenameSource.header + "-") }) {
            source.conditions = ReadConditions(request.headers, prefix: RenameSource.header + "-")
        }
        let result = try await access.repeating(request.facts) { facts throws(S3Error) in
            try await objects.rename(source, facts, replacing: ReadConditions(request.headers)) { () throws(S3Error) in
                try IdempotencyToken(request)
            }
        }
        var headers = HTTPResponseHeaders()
        headers.addVersion(madeBy: result)
        headers.add(revision: result.revision)
        return HTTPResponse(status: .ok, headers: headers)
    }
}

extension RenameSource {
    /// The value of `x-amz-rename-source`, percent-encoded: a key, or a key behind the name of its bucket. AWS documents both.
    /// - Throws: `InvalidArgument` for a value that names no key.
    package init(header value: String, bucket: String) throws(S3Error) {
        let decoded: [UInt8]
        do throws(S3Error) { decoded = try S3Target.percentDecoded(Array(value.utf8)[...]) } catch {
            throw .invalidArgument("Invalid rename source encoding.", name: Self.header, value: value)
        }
        self.init(key: decoded)
        var rest = decoded[...]
        if rest.first == UInt8(ascii: "/") {
            rest = rest.dropFirst()
            keys.append(Array(rest))
        }
        if rest.starts(with: "\(bucket)/".utf8) { keys.append(Array(rest.dropFirst(bucket.utf8.count + 1))) }
        keys.removeAll(where: \.isEmpty)
        // A long key may fit only without the name of its bucket.
        while keys.count > 1, keys[0].count > ObjectKey.byteCountMax { keys.removeFirst() }
        guard !keys.isEmpty else {
            throw .invalidArgument("A rename source must name an object.", name: Self.header, value: value)
        }
    }
}

extension IdempotencyToken {
    /// That of `x-amz-client-token`, which the SDKs send with each renaming, and again when they repeat it.
    /// - Throws: `InvalidArgument`.
    fileprivate init?(_ request: S3Request) throws(S3Error) {
        let header = "x-amz-client-token"
        guard let token = request.headers.first(name: header) else { return nil }
        guard (1...64).contains(token.utf8.count), token.utf8.allSatisfy({ (33...126).contains($0) }) else {
            throw .invalidArgument("A client token must have 1 to 64 visible ASCII characters.", name: header, value: token)
        }
        let owner = request.identity.owner.canonicalID
        let id = Self.words(SHA256.hash(data: Array("\(owner) \(token)".utf8)))
        // Two that differ only in how they are written are two.
        let parameters = request.headers.filter { field in
            ASCIICase.hasPrefix(field.name, RenameSource.header) || ASCIICase.hasPrefix(field.name, "if-")
                || ASCIICase.equal(field.name, "x-rustfs-if-revision")
        }.map { "\($0.name.lowercased()):\($0.value)" }.sorted().joined(separator: "\n")
        self.init(high: id[0], low: id[1], parameters: Self.words(SHA256.hash(data: Array(parameters.utf8)))[0])
    }

    private static func words(_ digest: SHA256Digest) -> [UInt64] {
        let bytes = Array(digest)
        return stride(from: 0, to: 16, by: 8).map { start in bytes[start..<start + 8].reduce(0) { $0 << 8 | UInt64($1) } }
    }
}
