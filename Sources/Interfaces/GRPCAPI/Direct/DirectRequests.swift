import FoundationEssentials
import MetadataState
package import NIOCore
import SwiftProtobuf

/// A frequent request, which is decoded here because SwiftProtobuf's generic decoder takes several times as long.
///
/// The result is always the one that SwiftProtobuf would give. Whatever is rare, unknown or malformed is left to it, so a new field
/// of the protocol needs no line here.
package protocol DirectlyDecoded {
    init()
    /// - Returns: false if SwiftProtobuf has to decode the message.
    mutating func merge(direct bytes: Span<UInt8>) -> Bool
}

extension DirectlyDecoded {
    package init?(direct bytes: ByteBuffer) {
        self.init()
        guard merge(direct: bytes.readableBytesUInt8Span) else { return nil }
    }
}

extension RPCPutObjectRequest: DirectlyDecoded {
    package mutating func merge(direct bytes: Span<UInt8>) -> Bool {
        bytes.allFields { field, value in
            switch field {
            case .bytes(1): return object.merge(direct: value)
            case .bytes(2): data = unsafe value.withUnsafeBufferPointer { unsafe Data(buffer: $0) }
            case .number(4, let number): return consistency.take(number)
            default: return false
            }
            return true
        }
    }
}

extension RPCObjectToPut {
    fileprivate mutating func merge(direct bytes: Span<UInt8>) -> Bool {
        bytes.allFields { field, value in
            switch field {
            case .bytes(1): return bucket.take(value)
            case .bytes(2): return key.take(value)
            case .bytes(3): return attributes.merge(generic: value)
            case .bytes(4): return conditions.merge(direct: value)
            case .number(5, let number): lease = number
            default: return false
            }
            return true
        }
    }
}

extension RPCConditions {
    fileprivate mutating func merge(direct bytes: Span<UInt8>) -> Bool {
        bytes.allFields { field, _ in
            switch field {
            case .number(1, let number): ifAbsent = number != 0
            case .number(3, let number): ifRevision = number
            default: return false
            }
            return true
        }
    }
}

extension RPCGetObjectRequest: DirectlyDecoded {
    package mutating func merge(direct bytes: Span<UInt8>) -> Bool {
        bytes.allFields { field, value in
            switch field {
            case .bytes(1): return bucket.take(value)
            case .bytes(2): return key.take(value)
            case .bytes(3): return versionID.take(value)
            case .bytes(4): return read.merge(direct: value)
            case .number(5, let number): withoutBody = number != 0
            default: return false
            }
            return true
        }
    }
}

extension RPCReadOptions {
    fileprivate mutating func merge(direct bytes: Span<UInt8>) -> Bool {
        bytes.allFields { field, _ in
            switch field {
            case .number(1, let number): return consistency.take(number)
            case .number(2, let number): maxStalenessMs = UInt32(truncatingIfNeeded: number)
            case .number(3, let number): minIndex = number
            default: return false
            }
            return true
        }
    }
}

extension RPCCommitRequest: DirectlyDecoded {
    package mutating func merge(direct bytes: Span<UInt8>) -> Bool {
        bytes.allFields { field, value in
            guard case .bytes(1) = field else { return false }
            var (operation, put, count) = (RPCOperation(), RPCPutObjectRequest(), 0)
            let isPut = value.allFields { field, value in
                count += 1
                return field == .bytes(2) && put.merge(direct: value)
            }
            if isPut, count > 0 { operation.put = put } else if !operation.merge(generic: value) { return false }
            operations.append(operation)
            return true
        }
    }
}

extension Message {
    fileprivate mutating func merge(generic bytes: Span<UInt8>) -> Bool {
        (try? merge(serializedBytes: [UInt8](byteCountMax: bytes.count) { $0.append(copying: bytes) })) != nil
    }
}

extension SwiftProtobuf.Enum {
    fileprivate mutating func take(_ number: UInt64) -> Bool {
        guard number < 128, let value = Self(rawValue: Int(number)) else { return false }
        self = value
        return true
    }
}

extension String {
    fileprivate mutating func take(_ bytes: Span<UInt8>) -> Bool {
        guard let text = try? UTF8Span(validating: bytes) else { return false }
        self = String(copying: text)
        return true
    }
}

/// The head of a field in protobuf's wire format, with the field's number.
private enum WireField: Equatable {
    case number(UInt8, UInt64)
    case bytes(UInt8)
}

extension Span<UInt8> {
    /// Whether this is a message of only numbers and bytes in the fields 1 to 15, and `accepts` takes each of them.
    @inline(__always)
    fileprivate func allFields(_ accepts: (WireField, _ bytes: Span<UInt8>) -> Bool) -> Bool {
        var offset = 0
        while offset < count {
            let tag = self[offset]
            offset += 1
            guard tag < 0x80, let number = shortVarint(at: &offset) else { return false }
            let hasBytes = tag & 7 == 2
            guard hasBytes ? number <= UInt64(count - offset) : tag & 7 == 0 else { return false }
            let end = hasBytes ? offset + Int(number) : offset
            guard accepts(hasBytes ? .bytes(tag >> 3) : .number(tag >> 3, number), extracting(offset..<end)) else {
                return false
            }
            offset = end
        }
        return true
    }

    /// Nil: it is cut short, or has more than nine bytes.
    private func shortVarint(at offset: inout Int) -> UInt64? {
        var (value, shift): (UInt64, UInt64) = (0, 0)
        while offset < count, shift < 63 {
            let byte = self[offset]
            value |= UInt64(byte & 0x7F) &<< shift
            (offset, shift) = (offset + 1, shift + 7)
            if byte < 0x80 { return value }
        }
        return nil
    }
}
