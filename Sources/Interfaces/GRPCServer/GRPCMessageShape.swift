import FoundationEssentials
import NIOCore
import SwiftProtobuf

/// What the fields of a type of message are, to bound the work of decoding one before that begins.
///
/// The length of a message does not bound it: two bytes can stand for a structure of hundreds, and messages are decoded on an event loop.
struct GRPCMessageShape: Sendable {
    private enum Field: Sendable {
        /// Its shape is at that place in `nested`, so that looking at a field counts no references.
        case message(UInt8, isRepeated: Bool)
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

    /// The others are unknown. Searching so few is faster than hashing.
    private var fields: [(number: UInt64, kind: Field)] = []
    /// At most 64, so that each has a bit in a word.
    private var nested: [GRPCMessageShape] = []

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
            let kind: Field =
                switch field.type {
                case .message: .message(UInt8(nested.count), isRepeated: field.label == .repeated)
                case .string: type.options.mapEntry && field.number == 1 ? .key : .text
                case .bytes: .bytes
                default: .numbers
                }
            fields.append((UInt64(field.number), kind))
            guard field.type == .message else { continue }
            guard nested.count < UInt64.bitWidth else { throw BinaryDecodingError.malformedProtobuf }
            nested.append(try GRPCMessageShape(field.typeName, types, depth: depth + 1))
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
        if fits(message.readableBytesUInt8Span, &count) { return nil }
        return GRPCStatus(
            .invalidArgument,
            "A message must be well-formed, with at most \(Self.fieldCountMax) fields (\(Self.ownFieldCountMax) per list), "
                + "ASCII keys, and strings of at most \(Self.textByteCountMax) bytes (\(Self.nonASCIIRunMax) non-ASCII in a row)."
        )
    }

    /// Walks the wire format. What the decoder might read in another way does not fit.
    private func fits(_ message: Span<UInt8>, _ count: inout Int) -> Bool {
        var (offset, ownCount) = (0, 0)
        var singleMessages: UInt64 = 0
        while offset < message.count {
            guard let tag = message.varint(at: &offset) else { return false }
            let (number, wireType) = (tag >> 3, tag & 7)
            var weight = 1
            switch (wireType, fields.first { $0.number == number }?.kind) {
            case (0, nil), (0, .numbers?): guard message.varint(at: &offset) != nil else { return false }
            case (1, nil), (1, .numbers?), (5, nil), (5, .numbers?):
                offset += wireType == 1 ? 8 : 4
                guard offset <= message.count else { return false }
            case (2, let field):
                guard let range = message.delimitedRange(at: &offset) else { return false }
                let value = message.extracting(range)
                switch field {
                case .message(let place, let isRepeated)?:
                    // The decoder would merge a second one into a copy of the first.
                    guard singleMessages & (1 << place) == 0, nested[Int(place)].fits(value, &count) else { return false }
                    if !isRepeated { singleMessages |= 1 << place }
                case .text?: guard Self.isText(value, nonASCIIRunMax: Self.nonASCIIRunMax) else { return false }
                case .key?: guard Self.isText(value, nonASCIIRunMax: 0) else { return false }
                case .numbers?: weight += value.count
                case .bytes?, nil: break
                }
            default: return false
            }
            (ownCount, count) = (ownCount + weight, count + weight)
            guard ownCount <= Self.ownFieldCountMax, count <= Self.fieldCountMax else { return false }
        }
        return true
    }

    private static func isText(_ bytes: Span<UInt8>, nonASCIIRunMax: Int) -> Bool {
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
    func mayHaveField(at path: ArraySlice<UInt64>) -> Bool { readableBytesUInt8Span.mayHaveField(at: path) }
}

extension Span<UInt8> {
    fileprivate func mayHaveField(at path: ArraySlice<UInt64>) -> Bool {
        guard let number = path.first else { return true }
        var offset = 0
        while offset < count {
            guard let tag = varint(at: &offset), tag & 7 == 2, let range = delimitedRange(at: &offset) else { return true }
            if tag >> 3 == number, extracting(range).mayHaveField(at: path.dropFirst()) { return true }
        }
        return false
    }

    /// Passes a length and that many bytes. Nil: they are cut short.
    fileprivate func delimitedRange(at offset: inout Int) -> Range<Int>? {
        guard let length = varint(at: &offset), length <= UInt64(count - offset) else { return nil }
        let start = offset
        offset += Int(length)
        return start..<offset
    }

    /// Nil: it is cut short, or longer than ten bytes.
    fileprivate func varint(at offset: inout Int) -> UInt64? {
        var value: UInt64 = 0
        for shift in stride(from: UInt64(0), to: 70, by: 7) {
            guard offset < count else { return nil }
            let byte = self[offset]
            offset += 1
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
