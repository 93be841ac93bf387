import Authorization
import NIOCore
import S3API

/// A body in chunks means the same however it is cut into reads. The first byte says what kind it is and how it is cut, the second how much
/// content was declared, and the rest is the body: as it is, or the contents of chunks that are framed here, with one byte damaged.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzAWSChunked(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    var input = ByteBuffer(bytes: UnsafeBufferPointer(start: data, count: count))
    guard let (choice, declared) = input.readMultipleIntegers(as: (UInt8, UInt8).self) else { return 0 }
    var kind = Kind(isSigned: choice & 1 != 0, hasTrailers: choice & 2 != 0, byteCount: UInt64(declared))
    if choice & 4 != 0 { input = framed(&input, &kind) }
    let whole = read(input, as: kind, pieceByteCount: Int.max)
    precondition(whole == read(input, as: kind, pieceByteCount: Int(choice >> 3) + 1), "reads do not change what is read")
    precondition(
        whole.error != nil || whole.content.count == Int(kind.byteCount), "what is whole has the length that was declared")
    return 0
}

private struct Kind {
    var isSigned: Bool
    var hasTrailers: Bool
    var byteCount: UInt64
}

private struct Reading: Equatable {
    var content: [UInt8] = []
    var signatures: [[UInt8]] = []
    var trailers: [ChunkedDecoder.Trailers] = []
    var error: S3Error?
}

private func read(_ body: ByteBuffer, as kind: Kind, pieceByteCount: Int) -> Reading {
    var decoder = ChunkedDecoder(byteCount: kind.byteCount, isSigned: kind.isSigned, hasTrailers: kind.hasTrailers)
    var (body, reading) = (body, Reading())
    do throws(S3Error) {
        while let piece = body.readSlice(length: min(pieceByteCount, body.readableBytes)), piece.readableBytes > 0 {
            decoder.feed(piece)
            while let event = try decoder.next() {
                switch event {
                case .content(let content): reading.content.append(contentsOf: content.readableBytesView)
                case .chunkEnd(let signature): reading.signatures.append(signature)
                case .trailers(let trailers): reading.trailers.append(trailers)
                }
            }
        }
        try decoder.finish()
    } catch { reading.error = error }
    return reading
}

/// Each chunk's length stands before its content. The first two bytes choose the one that is damaged, if it is there.
private func framed(_ input: inout ByteBuffer, _ kind: inout Kind) -> ByteBuffer {
    let place = input.readInteger(as: UInt16.self) ?? .max
    let signature = kind.isSigned ? ";chunk-signature=" + String(repeating: "0a", count: 32) : ""
    var body = ByteBuffer()
    kind.byteCount = 0
    while let length = input.readInteger(as: UInt8.self), length > 0,
        let content = input.readSlice(length: min(Int(length), input.readableBytes)), content.readableBytes > 0
    {
        body.writeString(String(content.readableBytes, radix: 16) + signature + "\r\n")
        body.writeImmutableBuffer(content)
        body.writeString("\r\n")
        kind.byteCount += UInt64(content.readableBytes)
    }
    body.writeString("0" + signature + "\r\n")
    if kind.hasTrailers {
        body.writeString("x-amz-checksum-crc32c:")
        body.writeImmutableBuffer(input)
        if kind.isSigned { body.writeString("\r\nx-amz-trailer-signature:" + String(repeating: "0a", count: 32)) }
        body.writeString("\r\n")
    }
    body.writeString("\r\n")
    if Int(place) < body.readableBytes, let byte = body.getInteger(at: Int(place), as: UInt8.self) {
        body.setInteger(byte ^ 1, at: Int(place))
    }
    return body
}
