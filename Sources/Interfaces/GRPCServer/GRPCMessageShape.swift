import FoundationEssentials
import NIOCore
import SwiftProtobuf

/// What the fields of a type of message are, to bound the work of decoding one before that begins.
///
/// The length of a message does not bound it: two bytes can stand for a structure of hundreds, and messages are decoded on an event loop.
struct GRPCMessageShape: Sendable {
    private enum Field: Sendable {
        case message(GRPCMessageShape, isRepeated: Bool)
        case text
        /// Of a map, which the decoder hashes.
        case key
        case bytes
        /// A packed list, in which each byte may be a number.
        case numbers
    }

    /// Of one message or list: the 10,000 parts of an upload, and some more.
    private static let ownFieldCountMax = 10_100
    /// Of a message and all that are in it.
    private static let fieldCountMax = 100_000
    private static let textByteCountMax = 32 << 10
    /// To hash or compare a text normalizes it, which takes quadratic time in a run of combining marks.
    private static let nonASCIIRunMax = 2048
    /// Whatever so short a message holds costs little.
    private static let shortByteCountMax = 512
    /// Deeper types are refused when the server starts. So are recursive ones.
    private static let depthMax = 16

    /// By number. The others are unknown.
    private var fields: [UInt64: Field] = [:]

    /// For methods without a description: their requests must be short.
    static let short = GRPCMessageShape()

    private init() {}

    /// The shapes of the requests of a service, by method.
    /// - Parameter descriptorSet: as of `GRPCReflection`.
    static func ofMethods(of service: String, in descriptorSet: String) throws -> [String: GRPCMessageShape] {
        let files = try Google_Protobuf_FileDescriptorSet(base64: descriptorSet).file
        var types: [String: Google_Protobuf_DescriptorProto] = [:]
        func add(_ messages: [Google_Protobuf_DescriptorProto], in scope: String) {
            for message in messages {
                types["\(scope).\(message.name)"] = message
                add(message.nestedType, in: "\(scope).\(message.name)")
            }
        }
        for file in files { add(file.messageType, in: ".\(file.package)") }
        var shapes: [String: GRPCMessageShape] = [:]
        for file in files {
            for method in file.service.filter({ "\(file.package).\($0.name)" == service }).flatMap(\.method) {
                shapes[method.name] = try GRPCMessageShape(method.inputType, types, depth: 0)
            }
        }
        return shapes
    }

    private init(_ name: String, _ types: [String: Google_Protobuf_DescriptorProto], depth: Int) throws {
        guard let type = types[name], depth < Self.depthMax else { throw BinaryDecodingError.messageDepthLimit }
        for field in type.field {
            fields[UInt64(field.number)] =
                switch field.type {
                case .message:
                    .message(
                        try GRPCMessageShape(field.typeName, types, depth: depth + 1), isRepeated: field.label == .repeated)
                case .string: type.options.mapEntry && field.number == 1 ? .key : .text
                case .bytes: .bytes
                default: .numbers
                }
        }
    }

    /// - Parameter count: 0 at first, and then the number of fields. That of a short message is estimated.
    /// - Returns: nil: the message may be decoded.
    func refusal(of message: ByteBuffer, counting count: inout Int) -> GRPCStatus? {
        if message.readableBytes <= Self.shortByteCountMax {
            count = message.readableBytes / 8
            return nil
        }
        if fields.isEmpty { return GRPCStatus(.invalidArgument, "This call accepts at most \(Self.shortByteCountMax) bytes.") }
        if fits(message, &count) { return nil }
        return GRPCStatus(
            .invalidArgument,
            "A message must be well-formed, with at most \(Self.fieldCountMax) fields (\(Self.ownFieldCountMax) per list), "
                + "ASCII keys, and strings of at most \(Self.textByteCountMax) bytes (\(Self.nonASCIIRunMax) non-ASCII in a row)."
        )
    }

    /// Walks the wire format. What the decoder might read in another way does not fit.
    private func fits(_ message: ByteBuffer, _ count: inout Int) -> Bool {
        var (rest, ownCount) = (message, 0)
        var singleMessages: [UInt64] = []
        while rest.readableBytes > 0 {
            guard let tag = rest.readVarint() else { return false }
            let (number, wireType) = (tag >> 3, tag & 7)
            var weight = 1
            switch (wireType, fields[number]) {
            case (0, nil), (0, .numbers?): guard rest.readVarint() != nil else { return false }
            case (1, nil), (1, .numbers?), (5, nil), (5, .numbers?):
                guard rest.readSlice(length: wireType == 1 ? 8 : 4) != nil else { return false }
            case (2, let field):
                guard let length = rest.readVarint(), let value = rest.readSlice(length: Int(clamping: length)) else {
                    return false
                }
                switch field {
                case .message(let shape, let isRepeated)?:
                    // The decoder would merge a second one into a copy of the first.
                    guard !singleMessages.contains(number), shape.fits(value, &count) else { return false }
                    if !isRepeated { singleMessages.append(number) }
                case .text?: guard Self.isText(value, nonASCIIRunMax: Self.nonASCIIRunMax) else { return false }
                case .key?: guard Self.isText(value, nonASCIIRunMax: 0) else { return false }
                case .numbers?: weight += value.readableBytes
                case .bytes?, nil: break
                }
            default: return false
            }
            (ownCount, count) = (ownCount + weight, count + weight)
            guard ownCount <= Self.ownFieldCountMax, count <= Self.fieldCountMax else { return false }
        }
        return true
    }

    private static func isText(_ value: ByteBuffer, nonASCIIRunMax: Int) -> Bool {
        let bytes = value.readableBytesUInt8Span
        guard bytes.count <= textByteCountMax else { return false }
        var run = 0
        for index in bytes.indices {
            run = bytes[index] < 0x80 ? 0 : run + 1
            guard run <= nonASCIIRunMax else { return false }
        }
        return true
    }
}

extension ByteBuffer {
    /// False if the message certainly has no field at this path of numbers. Meant for messages that hold only other messages.
    func mayHaveField(at path: ArraySlice<UInt64>) -> Bool {
        guard let number = path.first else { return true }
        var rest = self
        while rest.readableBytes > 0 {
            guard let tag = rest.readVarint(), tag & 7 == 2, let length = rest.readVarint(),
                let value = rest.readSlice(length: Int(clamping: length))
            else { return true }
            if tag >> 3 == number, value.mayHaveField(at: path.dropFirst()) { return true }
        }
        return false
    }

    /// Nil: it is cut short, or longer than ten bytes.
    fileprivate mutating func readVarint() -> UInt64? {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 70, by: 7) {
            guard let byte = readInteger(as: UInt8.self) else { return nil }
            value |= UInt64(byte & 0x7F) << shift
            if byte < 0x80 { return value }
        }
        return nil
    }
}

extension Google_Protobuf_FileDescriptorSet {
    init(base64 text: String) throws {
        guard let bytes = Data(base64Encoded: text) else { throw BinaryDecodingError.malformedProtobuf }
        try self.init(serializedBytes: bytes)
    }
}
