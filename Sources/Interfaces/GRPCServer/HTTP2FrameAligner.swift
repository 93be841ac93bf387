import HTTP1Server
import NIOCore

/// Passes each read on in two parts, of which the first ends with a frame.
///
/// The parser of swift-nio-http2 1.46 drops what it has read only when its input ends there, or within a DATA frame. Without this,
/// a client whose writes never do could have it keep all that it sends.
final class HTTP2FrameAligner: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    private let place: HTTPPlace
    private var ends = HTTP2FrameEnds()
    /// Input is dropped after our last GOAWAY, and while TLS closes. A parser that fails then does not end the connection,
    /// and would keep all of it.
    var isClosing = false

    init(place: HTTPPlace) { self.place = place }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if isClosing { return }
        var bytes = unwrapInboundIn(data)
        place.noteRead(byteCount: bytes.readableBytes)
        let end = ends.last(in: bytes.readableBytesUInt8Span)
        if let end, end < bytes.readableBytes, let frames = bytes.readSlice(length: end) {
            context.fireChannelRead(wrapInboundOut(frames))
        }
        context.fireChannelRead(wrapInboundOut(bytes))
    }
}

/// Follows the frames of a client's connection (RFC 9113, section 4.1), and checks nothing.
package struct HTTP2FrameEnds {
    private static let headerByteCount = 9

    /// At first, of the client's preface.
    private var remainingByteCount = 24
    private var headerPosition = 0
    private var length = 0
    private var type: UInt8 = 0
    private var isInHeaderBlock = false

    package init() {}

    /// - Returns: where the last frame ends in the connection's next bytes. HEADERS and its CONTINUATION frames count as one.
    package mutating func last(in bytes: Span<UInt8>) -> Int? {
        var position = 0
        var end: Int?
        while position < bytes.count {
            if remainingByteCount > 0 {
                let count = min(remainingByteCount, bytes.count - position)
                remainingByteCount -= count
                position += count
            } else {
                readHeader(bytes[position])
                position += 1
            }
            if remainingByteCount == 0, headerPosition == 0, !isInHeaderBlock { end = position }
        }
        return end
    }

    private mutating func readHeader(_ byte: UInt8) {
        let (headers, continuation, endHeaders): (UInt8, UInt8, UInt8) = (1, 9, 4)
        switch headerPosition {
        case 0..<3: length = length << 8 | Int(byte)
        case 3: type = byte
        case 4: isInHeaderBlock = (type == headers || type == continuation) && byte & endHeaders == 0
        default: break
        }
        headerPosition += 1
        if headerPosition == Self.headerByteCount { (remainingByteCount, length, headerPosition) = (length, 0, 0) }
    }
}
