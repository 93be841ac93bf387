package import NIOCore

/// What an `HTTP2Session` reports and asks for. From here, the delegate may queue frames, but neither pass input nor take output.
package protocol HTTP2SessionDelegate: AnyObject {
    /// The client has shown that it speaks HTTP/2, or has changed its settings.
    func receiveSettings()
    func receive(_ head: GRPCRequestHead, isLast: Bool, on id: StreamID)
    func receive(_ bytes: ByteBuffer, isLast: Bool, on id: StreamID)
    /// The client has seen `announceClosing`, and all streams that it began before have arrived.
    func receiveFarewell()
    /// The client has room for more of what `sendData` announced.
    /// - Returns: the next bytes, and whether they are the last for now.
    func takeData(of id: StreamID, byteCountMax: Int) -> (bytes: ByteBuffer, isLast: Bool)
    /// Also for streams that never reached the delegate.
    func streamClosed(_ id: StreamID)
}

package typealias StreamID = Int32

/// RFC 9113, section 7.
package enum HTTP2Code: UInt32 {
    case noError = 0
    case protocolError = 1
    case internalError = 2
    case refusedStream = 7
    case cancel = 8
    case enhanceYourCalm = 11
}

/// A header of a response.
package struct HTTP2Field: Sendable {
    let name: StaticString
    let value: String
    /// A value that does not repeat would only push others out of the connection's compression table.
    let repeats: Bool

    /// - Parameter name: in lower case.
    package init(_ name: StaticString, _ value: String, repeats: Bool = true) {
        (self.name, self.value, self.repeats) = (name, value, repeats)
    }
}

/// See `GRPCServerLimits`.
package struct HTTP2Limits {
    let streamCountMax: Int
    let headersByteCountMax: Int
    let streamWindowByteCount: Int
    let resetCountMaxPerTenth: Int
    let controlFrameCountMaxPerTenth: Int

    package init(
        streamCountMax: Int, headersByteCountMax: Int, streamWindowByteCount: Int, resetCountMaxPerTenth: Int,
        controlFrameCountMaxPerTenth: Int
    ) {
        self.streamCountMax = streamCountMax
        self.headersByteCountMax = headersByteCountMax
        self.streamWindowByteCount = streamWindowByteCount
        self.resetCountMaxPerTenth = resetCountMaxPerTenth
        self.controlFrameCountMaxPerTenth = controlFrameCountMaxPerTenth
    }
}

/// Counts frames of one kind in periods of a tenth of a second.
struct HTTP2FloodGuard {
    private let countMax: Int
    private var count = 0
    private var periodEnd = NIODeadline.distantPast

    init(countMax: Int) { self.countMax = countMax }

    mutating func admit(at now: NIODeadline) -> Bool {
        if now >= periodEnd { (count, periodEnd) = (0, now + .milliseconds(100)) }
        count += 1
        return count <= countMax
    }

    mutating func forgiveOne() { count = max(0, count - 1) }
}
