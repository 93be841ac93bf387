import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import SavedFiles
import SharedOperations
import TextFormats

/// An answer of an outside store, or of the server that is migrated from: lines of headers, an empty line, and the body. Every parser
/// gets all of it.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzMigrationSource(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    var rest = Array(UnsafeBufferPointer(start: data, count: count))[...]
    var headers = HTTPHeaders()
    while let end = rest.firstIndex(of: UInt8(ascii: "\n")) {
        let line = rest[..<end]
        rest = rest[(end + 1)...]
        guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { break }
        // NIO's parser lets no other names through, and `HTTPHeaders` traps on them.
        guard line[..<colon].allSatisfy({ $0 < 0x80 }) else { continue }
        headers.add(name: Array(line[..<colon]).text, value: Array(line[(colon + 1)...].drop { $0 == 0x20 }).text)
    }
    checkHead(headers)
    checkError(headers, Array(rest))
    if let document = try? XMLReader.read(Array(rest)) { checkListings(document) }
    checkSettings(Array(rest))
    checkExport(Array(rest))
    checkUnpackedExport(Array(rest))
    return 0
}

private func checkSettings(_ body: [UInt8]) {
    for name in ["object-lock", "retention", "legal-hold"] { _ = try? SourceLock.isInForce(name, body) }
    _ = try? SourceLifecycle(body).document
    guard let policy = try? MinIOPolicy(json: body) else { return }
    _ = (try? policy.translated(), try? policy.translated(forBucket: "logs"))
}

private func checkExport(_ body: [UInt8]) {
    guard let archive = try? ZipArchive(body) else { return }
    let byteCountMax = 1 << 16
    for entry in archive.entries {
        guard let content = try? archive.content(of: entry, byteCountMax: byteCountMax) else { continue }
        precondition(content.count <= byteCountMax, "an entry is bounded")
    }
    SavedFile.setContents(["export.zip": body])
    _ = try? MinIOExport("export.zip").entries(of: "users")
}

/// Each line is one file, because a zip's checksums would keep mutations away from the JSON.
private func checkUnpackedExport(_ body: [UInt8]) {
    let names = ["user_mappings", "group_mappings", "users", "groups", "policies", "stsuser_mappings", "svcaccts"]
    let lines = body.split(separator: UInt8(ascii: "\n")).map { Array($0) }
    guard lines.count >= names.count else { return }
    SavedFile.setContents(Dictionary(uniqueKeysWithValues: zip(names.map { "./\($0).json" }, lines)))
    _ = try? Identities(minIOExport: ".", log: MigrationLog(isDryRun: false) { _ in })
}

private func checkHead(_ headers: HTTPHeaders) {
    guard let head = try? SourceHead(headers) else { return }
    precondition(Int(exactly: head.size) != nil, "a size can be counted with")
    precondition(head.digest == .absent || ETagMatch(text: head.tag) == .tag(head.etag), "a digest is the source's own tag")
    if let checksum = head.checksum {
        precondition(checksum.digest.count == checksum.algorithm.digestByteCount, "a checksum has its algorithm's length")
        precondition(checksum.kind == .fullObject || head.etag.partCount > 0, "only parts have a composite checksum")
    }
    precondition(
        head.metadata.keys.allSatisfy {
            !$0.hasPrefix("x-amz-") || $0.hasPrefix("x-amz-meta-") || $0.hasPrefix("x-amz-website-")
        },
        "the source cannot add a header such as x-amz-acl to our request")
}

private func checkError(_ headers: HTTPHeaders, _ body: [UInt8]) {
    for status: UInt in [400, 503] {
        let error = MigrationError(server: "source", status: status, headers: headers, body: body)
        var (backoff, total) = (Backoff.patient, Duration.zero)
        while let pause = backoff.pause(after: error, attempt: .zero, jitter: 1) {
            total += pause
            precondition(pause > .zero && total < .seconds(300), "no answer makes us spin, or wait for good")
        }
    }
}

private func checkListings(_ document: XMLElement) {
    let isTruncated = document.value("IsTruncated") == "true"
    if let page = try? SourcePage(document) {
        let entries = document.children.filter { ["Contents", "Version", "DeleteMarker"].contains($0.name) }
        precondition(page.versions.count == entries.count, "no entry is dropped")
        precondition(page.versions.filter(\.isDeleteMarker).count == document.all("DeleteMarker").count, "or changes its kind")
        precondition(isTruncated == (page.next != nil), "a page that is cut short does not pass for the last one")
    }
    OutsidePageCheck.check(document, isTruncated: isTruncated)
    if let page = try? SourceBucketPage(document) {
        precondition(!page.names.contains(""), "a request for a bucket names one")
        precondition(!isTruncated || page.continuationToken != nil, "a page that is cut short does not pass for the last one")
    }
}
