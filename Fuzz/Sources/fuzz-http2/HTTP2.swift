import GRPCServer
import NIOCore

/// Passes a client's frames to a session whose server echoes all data. The first byte says how they are cut, and the second after
/// which piece the server begins to stop.
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzHTTP2(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    var input = ByteBuffer(bytes: UnsafeBufferPointer(start: data, count: count))
    guard let (cut, stop) = input.readMultipleIntegers(as: (UInt8, UInt8).self) else { return 0 }
    let server = EchoServer()
    server.pass(ByteBuffer(string: "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\u{4}\0\0\0\0\0"))
    var pieceCount = 0
    while input.readableBytes > 0, let piece = input.readSlice(length: min(Int(cut) + 1, input.readableBytes)) {
        pieceCount += 1
        if pieceCount == stop { server.session.announceClosing() }
        server.pass(piece)
    }
    return 0
}

private final class EchoServer: HTTP2SessionDelegate {
    private struct Stream {
        var unsent = ByteBuffer()
        var hasInputEnded = false
    }

    private static let limits = (streamCount: 4, headersByteCount: 600)

    let session = HTTP2Session(
        limits: HTTP2Limits(
            streamCountMax: limits.streamCount, headersByteCountMax: limits.headersByteCount, streamWindowByteCount: 200,
            resetCountMaxPerTenth: 8, controlFrameCountMaxPerTenth: 16))
    private var streams: [StreamID: Stream] = [:]
    private var lastID: StreamID = 0
    private var hasEnded = false
    /// Bytes that the session has taken, and not yet written.
    private var takenByteCount = 0

    /// The output consists of whole frames, holds all data that was taken, and stops after a failure.
    func pass(_ bytes: ByteBuffer) {
        session.receive(bytes, at: .distantPast, for: self)
        while var output = session.nextOutput(expecting: 0, for: self) {
            precondition(!hasEnded)
            while let (start, _, _) = output.readMultipleIntegers(as: (UInt32, UInt8, Int32).self) {
                precondition(output.readSlice(length: Int(start >> 8)) != nil)
                if start & 255 == 0 { takenByteCount -= Int(start >> 8) }
            }
            precondition(output.readableBytes == 0 && takenByteCount == 0)
        }
        hasEnded = session.closeCode != nil
    }

    func receiveSettings() {}

    func receive(_ head: GRPCRequestHead, isLast: Bool, on id: StreamID) {
        precondition(!hasEnded && id > lastID && streams.count < Self.limits.streamCount)
        precondition(32 * head.fieldCount <= Self.limits.headersByteCount && !head.headers.path.isEmpty)
        for text in [head.headers.path, head.headers.credentials?.authorization, head.headers.userAgent] {
            precondition(text?.utf8.contains { [0, 10, 13].contains($0) } != true)
        }
        lastID = id
        let fields = [HTTP2Field(":status", "200"), HTTP2Field("x-path", head.headers.path, repeats: false)]
        session.send(fields, isLast: head.refusal != nil, on: id)
        guard head.refusal == nil else { return }
        streams[id] = Stream()
        receive(ByteBuffer(), isLast: isLast, on: id)
    }

    func receive(_ bytes: ByteBuffer, isLast: Bool, on id: StreamID) {
        guard var stream = streams[id] else { return }
        precondition(!hasEnded && !stream.hasInputEnded)
        if stream.unsent.readableBytes == 0, bytes.readableBytes > 0 { session.sendData(on: id) }
        stream.unsent.writeImmutableBuffer(bytes)
        stream.hasInputEnded = isLast
        streams[id] = stream
        if session.window(of: id) ?? .max < 100 { session.widenWindow(of: id, by: 100) }
        endIfDone(stream, id)
    }

    func receiveFarewell() { session.goAway(after: lastID) }

    func takeData(of id: StreamID, byteCountMax: Int) -> (bytes: ByteBuffer, isLast: Bool) {
        guard var stream = streams[id],
            let bytes = stream.unsent.readSlice(length: min(byteCountMax, stream.unsent.readableBytes))
        else { preconditionFailure("data is taken only from open streams") }
        precondition(bytes.readableBytes > 0)
        streams[id] = stream
        takenByteCount += bytes.readableBytes
        endIfDone(stream, id)
        return (bytes, stream.unsent.readableBytes == 0)
    }

    func streamClosed(_ id: StreamID) { streams[id] = nil }

    private func endIfDone(_ stream: Stream, _ id: StreamID) {
        guard stream.hasInputEnded, stream.unsent.readableBytes == 0 else { return }
        session.send([HTTP2Field("grpc-status", "0")], isLast: true, on: id)
    }
}
