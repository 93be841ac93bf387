import MetadataState
import NIOHTTP1
import S3API
import SharedOperations
import TextFormats

/// Headers that say which bytes are wanted, and when: each line of the input is the value of one of them.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzRanges(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    let input = String(decoding: UnsafeBufferPointer(start: data, count: count), as: UTF8.self)
    let values = input.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false).map { String(Substring($0)) }
    if let range = ByteRange(header: values[0]) {
        for size in [0, 1, 1000, UInt64.max] {
            guard let bytes = range.resolved(size: size) else { continue }
            precondition(!bytes.isEmpty && bytes.upperBound <= size, "what is sent is there")
        }
    }
    let names = ["if-match", "if-none-match", "if-modified-since", "if-unmodified-since"]
    var headers = HTTPHeaders()
    for (name, value) in zip(names, values.dropFirst()) { headers.add(name: name, value: value) }
    let conditions = ReadConditions(headers)
    for case .tag(let tag) in conditions.ifMatch ?? [] {
        precondition(ETagMatch(text: tag.quoted) == .tag(tag), "a tag is written as it is read")
        precondition(conditions.evaluate(etag: tag, lastModifiedMilliseconds: 0) != .failed("If-Match"))
    }
    for case .tag(let tag) in conditions.ifNoneMatch ?? [] {
        precondition(conditions.evaluate(etag: tag, lastModifiedMilliseconds: 0) != .proceed)
    }
    for date in [conditions.ifModifiedSince, conditions.ifUnmodifiedSince] {
        guard let date else { continue }
        precondition(
            HTTPDate.milliseconds(HTTPDate.text(milliseconds: date)) == date / 1000 * 1000, "a date is written as it is read")
    }
    return 0
}
