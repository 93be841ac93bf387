import GRPCServer
import NIOCore
import Testing

/// Frames that no well-behaved client would send, and orders that a socket would leave to chance.
@Suite struct SessionTests {
    private struct Frame {
        var type: UInt8
        var flags: UInt8 = 0
        var id: Int32 = 0
        var payload: [UInt8] = []

        static let ping = Frame(type: 6, payload: Array(repeating: 0, count: 8))

        /// POST, http and /, from HPACK's static table.
        static func headers(_ id: Int32, flags: UInt8 = 5) -> Frame {
            Frame(type: 1, flags: flags, id: id, payload: [131, 134, 132])
        }
    }

    /// Answers each call with so many bytes.
    private final class Server: HTTP2SessionDelegate {
        let session = HTTP2Session(
            limits: HTTP2Limits(
                streamCountMax: 100, headersByteCountMax: 4000, streamWindowByteCount: 1 << 16, resetCountMaxPerTenth: 20,
                controlFrameCountMaxPerTenth: 20))
        var answerByteCount = 1
        var receivedByteCounts: [Int32: Int] = [:]
        private var unsent: [Int32: Int] = [:]

        init() {
            session.receive(ByteBuffer(string: "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), at: .distantPast, for: self)
            _ = exchange([Frame(type: 4)])
        }

        /// - Returns: the frames of each write.
        func exchange(_ frames: [Frame], atMilliseconds time: Int64 = 1000) -> [[Frame]] {
            var input = ByteBuffer()
            for frame in frames {
                input.writeMultipleIntegers(UInt32(frame.payload.count) << 8 | UInt32(frame.type), frame.flags, frame.id)
                input.writeBytes(frame.payload)
            }
            session.receive(input, at: .distantPast + .milliseconds(time), for: self)
            var writes: [[Frame]] = []
            while var output = session.nextOutput(expecting: 0, for: self) {
                writes.append([])
                while let (start, flags, id) = output.readMultipleIntegers(as: (UInt32, UInt8, Int32).self) {
                    let payload = output.readBytes(length: Int(start >> 8)) ?? []
                    writes[writes.count - 1].append(Frame(type: UInt8(start & 255), flags: flags, id: id, payload: payload))
                }
            }
            return writes
        }

        func receive(_ head: GRPCRequestHead, isLast: Bool, on id: Int32) {
            guard isLast else { return }
            unsent[id] = answerByteCount
            session.send([HTTP2Field(":status", "200")], isLast: false, on: id)
            session.sendData(on: id)
        }

        func takeData(of id: Int32, byteCountMax: Int) -> (bytes: ByteBuffer, isLast: Bool) {
            let count = min(unsent[id] ?? 0, byteCountMax)
            unsent[id]? -= count
            if unsent[id] == 0 { session.send([HTTP2Field("grpc-status", "0")], isLast: true, on: id) }
            return (ByteBuffer(repeating: 0, count: count), unsent[id] == 0)
        }

        func receiveSettings() {}
        func receive(_ bytes: ByteBuffer, isLast: Bool, on id: Int32) {
            receivedByteCounts[id, default: 0] += bytes.readableBytes
        }
        func receiveFarewell() {}
        func streamClosed(_ id: Int32) {}
    }

    @Test("The responses to one read leave in one write")
    func oneWrite() {
        #expect(Server().exchange((0..<50).map { .headers(2 * $0 + 1) }).map(\.count) == [150])
    }

    @Test("Long responses take turns")
    func turns() {
        let server = Server()
        server.answerByteCount = 60_000
        let ids = server.exchange([.headers(1), .headers(3)]).joined().filter { $0.type == 0 }.map(\.id)
        #expect(ids.count == 4 && ids.count { $0 == 3 } == 2)
    }

    @Test(
        "A flood ends the connection with one GOAWAY",
        arguments: ["SETTINGS", "PRIORITY", "empty DATA", "CONTINUATION", "mistakes", "HPACK"])
    func floods(kind: String) {
        let frames: [Frame] =
            switch kind {
            case "SETTINGS": Array(repeating: Frame(type: 4), count: 30)
            case "PRIORITY": Array(repeating: Frame(type: 2, id: 1, payload: [0, 0, 0, 0, 1]), count: 30)
            case "empty DATA": [.headers(1, flags: 4)] + Array(repeating: Frame(type: 0, id: 1), count: 30)
            case "CONTINUATION": [.headers(1, flags: 0)] + Array(repeating: Frame(type: 9, id: 1), count: 10)
            case "mistakes": (0..<30).map { Frame(type: 1, flags: 5, id: 2 * $0 + 1, payload: [131]) }
            default: [Frame(type: 1, flags: 5, id: 1, payload: [131, 134, 132] + Array(repeating: 144, count: 100))]
            }
        let server = Server()
        let answer = Array(server.exchange(frames).joined())
        #expect(answer.count { $0.type == 7 } == 1 && answer.last?.type == 7)
        #expect(![nil, .noError].contains(server.session.closeCode))
        #expect(server.exchange([.ping]).isEmpty)
    }

    @Test("A client may send a PING for each response, and others at a moderate rate")
    func pings() {
        let server = Server()
        for number: Int32 in 0..<100 { _ = server.exchange([.ping, .headers(2 * number + 1)]) }
        for number: Int64 in 0..<100 { _ = server.exchange([.ping], atMilliseconds: 2000 + 10 * number) }
        #expect(server.session.closeCode == nil)
    }

    @Test("What a client still sends of a stream that was reset does not end its connection")
    func lateData() {
        let server = Server()
        _ = server.exchange([.headers(1, flags: 4)])
        server.session.reset(1, .cancel)
        _ = server.exchange([])
        _ = server.exchange(Array(repeating: Frame(type: 0, id: 1, payload: [0]), count: 12_000))
        #expect(server.session.closeCode == nil)
    }

    @Test("The rest of a frame whose stream was reset does not reach another stream")
    func resetWithinFrame() {
        let server = Server()
        _ = server.exchange([.headers(1, flags: 4), .headers(3, flags: 4)])
        // The first of two bytes for stream 1. Then the second, and the end of stream 3.
        let start: [UInt8] = [0, 0, 2, 0, 0, 0, 0, 0, 1, 7]
        let rest: [UInt8] = [7, 0, 0, 0, 0, 1, 0, 0, 0, 3]
        server.session.receive(ByteBuffer(bytes: start), at: .distantPast + .seconds(1), for: server)
        server.session.reset(1, .cancel)
        server.session.receive(ByteBuffer(bytes: rest), at: .distantPast + .seconds(1), for: server)
        #expect(server.receivedByteCounts[3] == 0)
    }

    @Test("The first GOAWAY leaves before its PING")
    func farewell() {
        let server = Server()
        server.session.announceClosing()
        #expect(server.exchange([]).joined().map(\.type) == [7, 6])
    }
}
