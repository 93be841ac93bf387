import Authorization
import NIOCore
import S3API

/// A form means the same however it is cut into reads. The first byte says how long these are; the rest is the form, whose boundary is `b`.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzForm(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    var form = ByteBuffer(bytes: UnsafeBufferPointer(start: data, count: count))
    guard let length = form.readInteger(as: UInt8.self) else { return 0 }
    let whole = read(form, pieceByteCount: Int.max)
    precondition(whole == read(form, pieceByteCount: Int(length) + 1), "reads do not change what is read")
    precondition(!contains(whole.file ?? [], "\r\n--b"), "a file ends at its delimiter")
    return 0
}

private struct Reading: Equatable {
    var fields: [String] = []
    /// nil: there was none.
    var file: [UInt8]?
    var error: S3Error?
}

private func read(_ form: ByteBuffer, pieceByteCount: Int) -> Reading {
    var (form, reading) = (form, Reading())
    do throws(S3Error) {
        var reader = try FormReader(contentType: "multipart/form-data; boundary=b")
        while let piece = form.readSlice(length: min(pieceByteCount, form.readableBytes)), piece.readableBytes > 0 {
            reader.feed(piece)
            while let event = try reader.next() {
                switch event {
                case .field(let name, let value): reading.fields += [name, value]
                case .file(let name):
                    reading.fields.append(name)
                    reading.file = []
                case .content(let bytes): reading.file?.append(contentsOf: bytes.readableBytesView)
                }
            }
        }
        try reader.finish()
    } catch { reading.error = error }
    return reading
}

private func contains(_ bytes: [UInt8], _ text: String) -> Bool {
    bytes.indices.contains { bytes[$0...].starts(with: text.utf8) }
}
