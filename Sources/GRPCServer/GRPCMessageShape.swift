import FoundationEssentials
import NIOCore
import SwiftProtobuf

/// What the fields of a type of message are, to bound the work of decoding one before that begins.
///
/// The length of a message does not bound it: two bytes can stand for a structure of hundreds, and messages are decoded on an event loop.
struct GRPCMessageShape: Sendable {
    private enum Field: Sendable {
        case message(GRPCMessageShape)
        case text
        /// A packed list, in which each byte may be a number.
        case numbers
    }

    /// Of one message or list: the 10,000 parts of an upload, and some more.
    private static let ownFieldCountMax = 10_100
    /// Of a message and all that are in it.
    private static let fieldCountMax = 100_000
    private static let textByteCountMax = 32 << 10
    /// Deeper types are refused when the server starts. So are recursive ones.
    private static let depthMax = 16

    /// By number. The others are bytes, or unknown.
    private var fields: [UInt64: Field] = [:]

    /// Of a message that has no others in it.
    init() {}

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
                case .message: .message(try GRPCMessageShape(field.typeName, types, depth: depth + 1))
                case .string: .text
                case .bytes: nil
                default: .numbers
                }
        }
    }

    /// - Returns: nil: the message may be decoded. Whether it is well-formed is for the decoder to say.
    func refusal(of message: ByteBuffer) -> GRPCStatus? {
        var count = 0
        // A short message can break none of the limits.
        if message.readableBytes <= Self.ownFieldCountMax || fits(message, &count) { return nil }
        return GRPCStatus(
            .invalidArgument,
            "A message has at most \(Self.fieldCountMax) fields, \(Self.ownFieldCountMax) in one list, and texts of "
                + "\(Self.textByteCountMax) bytes.")
    }

    /// Walks the wire format, as far as the decoder would.
    private func fits(_ message: ByteBuffer, _ count: inout Int) -> Bool {
        var (rest, ownCount) = (message, 0)
        while let tag = rest.readVarint(), tag >> 3 > 0 {
            var weight = 1
            switch tag & 7 {
            case 0: guard rest.readVarint() != nil else { return true }
            case 1, 5: guard rest.readSlice(length: tag & 7 == 1 ? 8 : 4) != nil else { return true }
            case 2:
                guard let length = rest.readVarint(), let value = rest.readSlice(length: Int(clamping: length)) else {
                    return true
                }
                switch fields[tag >> 3] {
                case .message(let shape)?: guard shape.fits(value, &count) else { return false }
                case .text?: guard value.readableBytes <= Self.textByteCountMax else { return false }
                case .numbers?: weight += value.readableBytes
                case nil: break
                }
            // The start and the end of a group.
            case 3, 4: break
            default: return true
            }
            (ownCount, count) = (ownCount + weight, count + weight)
            guard ownCount <= Self.ownFieldCountMax, count <= Self.fieldCountMax else { return false }
        }
        return true
    }
}

extension ByteBuffer {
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
