import Checksum
import MetadataState
package import Raft

/// Why bytes from a peer, a log or a store are not what they should be.
package enum DecodingFault: Error, Hashable, Sendable, CustomStringConvertible {
    /// So many bytes are missing at least.
    case truncated(missing: Int)
    case trailing(byteCount: Int)
    case unknownVersion(UInt8)
    /// A code that this build does not know.
    case unknownCode(field: String, code: UInt64)
    /// A count or length beyond its bound.
    case tooMany(field: String, count: Int)
    /// A value that its field cannot have.
    case invalid(field: String)

    package var description: String {
        switch self {
        case .truncated(let missing): "truncated by at least \(missing) bytes"
        case .trailing(let byteCount): "it has \(byteCount) trailing bytes"
        case .unknownVersion(let version): "its layout version \(version) is unknown"
        case .unknownCode(let field, let code): "\(field): the code \(code) is unknown"
        case .tooMany(let field, let count): "\(field): the count \(count) is too large"
        case .invalid(let field): "\(field): invalid value"
        }
    }
}

/// Reads front to back. Each length is checked against its bound and against what is left before memory is reserved for it.
package struct BytesReader {
    private let bytes: [UInt8]
    private var offset: Int
    private let end: Int

    package init(_ bytes: [UInt8]) { self.init(Payload(bytes)) }

    init(_ payload: Payload) {
        bytes = payload.storage
        offset = payload.range.lowerBound
        end = payload.range.upperBound
    }

    var remaining: Int { end - offset }

    private mutating func skip(_ count: Int) throws(DecodingFault) -> Int {
        guard count <= remaining else { throw .truncated(missing: count - remaining) }
        defer { offset += count }
        return offset
    }

    private mutating func read<Value: FixedWidthInteger & BitwiseCopyable>(_: Value.Type) throws(DecodingFault) -> Value {
        let start = try skip(MemoryLayout<Value>.size)
        // `skip` has made sure that so many bytes are there.
        return unsafe bytes.withUnsafeBytes {
            unsafe Value(littleEndian: $0.loadUnaligned(fromByteOffset: start, as: Value.self))
        }
    }

    package mutating func readUInt8() throws(DecodingFault) -> UInt8 { try read(UInt8.self) }
    package mutating func readUInt16() throws(DecodingFault) -> UInt16 { try read(UInt16.self) }
    package mutating func readUInt32() throws(DecodingFault) -> UInt32 { try read(UInt32.self) }
    package mutating func readUInt64() throws(DecodingFault) -> UInt64 { try read(UInt64.self) }
    mutating func readUInt128() throws(DecodingFault) -> UInt128 { try read(UInt128.self) }

    package mutating func readBytes(_ count: Int) throws(DecodingFault) -> [UInt8] {
        let start = try skip(count)
        return Array(bytes[start..<start + count])
    }

    /// A count in 16 bits.
    mutating func readCount16(_ field: String, max: Int) throws(DecodingFault) -> Int {
        let count = Int(try readUInt16())
        guard count <= max else { throw .tooMany(field: field, count: count) }
        return count
    }

    /// A count in 32 bits, of elements that take up at least so many bytes each.
    package mutating func readCount32(_ field: String, max: Int, elementByteCountMin: Int) throws(DecodingFault) -> Int {
        let count = Int(try readUInt32())
        guard count <= max else { throw .tooMany(field: field, count: count) }
        guard count * elementByteCountMin <= remaining else {
            throw .truncated(missing: count * elementByteCountMin - remaining)
        }
        return count
    }

    /// A length in 32 bits, then as many bytes.
    package mutating func readBlob(_ field: String, max: Int) throws(DecodingFault) -> [UInt8] {
        Array(try readPayload(field, max: max).slice)
    }

    /// The same without a copy.
    mutating func readPayload(_ field: String, max: Int) throws(DecodingFault) -> Payload {
        let count = Int(try readUInt32())
        guard count <= max else { throw .tooMany(field: field, count: count) }
        let start = try skip(count)
        return Payload(start..<start + count, of: bytes)
    }

    /// What is left.
    mutating func readRest() -> ArraySlice<UInt8> {
        defer { offset = end }
        return bytes[offset..<end]
    }

    package mutating func readVersion(_ expected: UInt8) throws(DecodingFault) {
        let version = try readUInt8()
        guard version == expected else { throw .unknownVersion(version) }
    }

    package func expectEnd() throws(DecodingFault) {
        guard remaining == 0 else { throw .trailing(byteCount: remaining) }
    }

    // MARK: Vocabulary

    package mutating func readNode(_ field: String) throws(DecodingFault) -> NodeID {
        let node = try readUInt64()
        guard node != 0 else { throw .invalid(field: field) }
        return NodeID(node)
    }

    /// No term or index comes near this: so that what is added to one cannot overflow.
    private static let positionMax: UInt64 = 1 << 62

    package mutating func readTerm() throws(DecodingFault) -> Term {
        let term = try readUInt64()
        guard term <= Self.positionMax else { throw .invalid(field: "term") }
        return Term(term)
    }

    package mutating func readIndex(_ field: String) throws(DecodingFault) -> LogIndex {
        let index = try readUInt64()
        guard index <= Self.positionMax else { throw .invalid(field: field) }
        return LogIndex(index)
    }

    package mutating func readIdentity(_ field: String) throws(DecodingFault) -> NodeIdentity {
        NodeIdentity(try readNode(field), Incarnation(try readUInt64()))
    }

    /// Sorted node ids, each once.
    package mutating func readNodes(_ field: String, max: Int) throws(DecodingFault) -> [NodeID] {
        let count = try readCount16(field, max: max)
        var nodes: [NodeID] = []
        for _ in 0..<count {
            let node = try readNode(field)
            if let last = nodes.last, last >= node { throw .invalid(field: field) }
            nodes.append(node)
        }
        return nodes
    }
}

/// More members than any cluster has; a bound for what a damaged count can ask for.
package enum MembershipLimits {
    package static let listCountMax = 256
    /// Records of members. Those of removed nodes stay, unless a leader assigned the id (`Topology.assigned`).
    package static let memberCountMax = 4096
}

extension BytesReader {
    package mutating func readConfiguration() throws(DecodingFault) -> Configuration {
        var configuration = Configuration()
        configuration.voters = try readNodes("voters", max: MembershipLimits.listCountMax)
        configuration.outgoingVoters = try readNodes("outgoing voters", max: MembershipLimits.listCountMax)
        configuration.learners = try readNodes("learners", max: MembershipLimits.listCountMax)
        configuration.learnersNext = try readNodes("learners next", max: MembershipLimits.listCountMax)
        configuration.autoLeave = try readBool("auto leave")
        guard configuration.defect == nil else { throw .invalid(field: "configuration") }
        return configuration
    }

    mutating func readMember() throws(DecodingFault) -> Member {
        try Member(readIdentity("member"), address: readBytes(length: .bits8))
    }

    package mutating func readGenesis() throws(DecodingFault) -> Genesis {
        let cluster = ClusterID(try readUInt64())
        let index = try readIndex("genesis")
        guard index > .zero else { throw .invalid(field: "genesis") }
        return Genesis(
            cluster: cluster, index: index, configuration: try readConfiguration(),
            members: try readMembers(max: MembershipLimits.listCountMax))
    }

    /// Sorted by node, each once.
    package mutating func readMembers(max: Int) throws(DecodingFault) -> [Member] {
        let count = try readCount16("members", max: max)
        var members: [Member] = []
        for _ in 0..<count {
            let member = try readMember()
            if let last = members.last, last.node >= member.node { throw .invalid(field: "members") }
            members.append(member)
        }
        return members
    }
}

extension [UInt8] {
    package mutating func append(_ nodes: [NodeID]) {
        appendLittleEndian(UInt16(nodes.count))
        for node in nodes { appendLittleEndian(node.rawValue) }
    }

    package mutating func append(_ configuration: Configuration) {
        append(configuration.voters)
        append(configuration.outgoingVoters)
        append(configuration.learners)
        append(configuration.learnersNext)
        appendFlag(configuration.autoLeave)
    }

    package mutating func append(_ identity: NodeIdentity) {
        appendLittleEndian(identity.node.rawValue)
        appendLittleEndian(identity.incarnation.rawValue)
    }

    /// - Precondition: the address is not too long.
    mutating func append(_ member: Member) {
        precondition(member.address.count <= Member.addressByteCountMax, "an address that is too long")
        append(member.identity)
        appendBytes(member.address, length: .bits8)
    }

    package mutating func append(_ members: [Member]) { appendList(members, count: .bits16) { $0.append($1) } }

    package mutating func append(_ genesis: Genesis) {
        appendLittleEndian(genesis.cluster.rawValue)
        appendLittleEndian(genesis.index.rawValue)
        append(genesis.configuration)
        append(genesis.members)
    }

    /// A length in 32 bits, then the bytes.
    package mutating func appendBlob(_ bytes: [UInt8]) { appendPayload(Payload(bytes)) }

    mutating func appendPayload(_ payload: Payload) {
        let bytes = payload.slice
        append(addingCapacity: 4 + bytes.count) { room in
            room.appendLittleEndian(UInt32(bytes.count))
            room.append(copying: bytes.span)
        }
    }
}

extension [UInt8] {
    /// CRC-32C.
    package var checksum: UInt32 { checksum(after: 0) }

    /// - Parameter seed: the checksum of all that came before.
    package func checksum(after seed: UInt32) -> UInt32 {
        // It takes a pointer and a count, and keeps neither.
        unsafe withUnsafeBytes { unsafe CRC32C.checksum($0, seed: seed) }
    }
}
