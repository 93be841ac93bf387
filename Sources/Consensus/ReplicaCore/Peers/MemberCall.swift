import MetadataState
package import Raft

/// What one node asks another outside the log and outside a promotion. See "Calls" in docs/formats/peer-frames.md.
///
/// The codes begin at 128, because the calls of a promotion begin with their layout version instead.
package enum MemberCall: Hashable, Sendable {
    /// Answered with a `KeyAnswer`.
    case hasKey(fingerprint: String)
    /// Sent to a member's disk, and answered with a `ProbeAnswer` if another disk has taken its place.
    case probe
    /// The cluster of the claimant demands that the unrelated one stops. Answered with `demandReceipt`.
    case demandToYield(to: ClusterID, claimant: NodeID)
    case keySamples
    case report
    case trace(poll: [UInt8])

    fileprivate enum Code: UInt8, CaseIterable {
        case hasKey = 128
        case probe = 129
        case keySamples = 130
        case report = 131
        case trace = 132
    }

    package static let demandReceipt = [Code.probe.rawValue]

    package func encoded() -> [UInt8] {
        switch self {
        case .hasKey(let fingerprint): return [Code.hasKey.rawValue] + fingerprint.utf8
        case .probe: return [Code.probe.rawValue]
        case .demandToYield(let cluster, let claimant):
            var bytes = [Code.probe.rawValue]
            bytes.appendLittleEndian(cluster.rawValue)
            bytes.appendLittleEndian(claimant.rawValue)
            return bytes
        case .keySamples: return [Code.keySamples.rawValue]
        case .report: return [Code.report.rawValue]
        case .trace(let poll): return [Code.trace.rawValue] + poll
        }
    }

    package init(decoding bytes: [UInt8]) throws(DecodingFault) {
        var reader = BytesReader(bytes)
        let code: Code = try reader.readCode("call")
        switch code {
        case .hasKey: self = .hasKey(fingerprint: String(decoding: reader.readRest(), as: UTF8.self))
        case .probe where reader.remaining == 0: self = .probe
        case .probe: self = try .demandToYield(to: ClusterID(reader.readUInt64()), claimant: reader.readNode("claimant"))
        case .keySamples: self = .keySamples
        case .report: self = .report
        case .trace: self = .trace(poll: Array(reader.readRest()))
        }
        try reader.expectEnd()
    }
}

/// Whether a member's keyring has a key.
package enum KeyAnswer: UInt8, Sendable, CaseIterable {
    case lacks = 0
    case has = 1

    package func encoded() -> [UInt8] { [rawValue] }

    package init(decoding bytes: [UInt8]) throws(DecodingFault) {
        var reader = BytesReader(bytes)
        self = try reader.readCode("answer")
        try reader.expectEnd()
    }
}

/// What a running node says to any call that was meant for another disk with its id.
package struct ProbeAnswer: Hashable, Sendable {
    package var cluster: ClusterID
    /// Its own disk, if it would yield to the caller's cluster.
    package var yielding: Incarnation?

    package init(cluster: ClusterID, yielding: Incarnation?) { (self.cluster, self.yielding) = (cluster, yielding) }

    package func encoded() -> [UInt8] {
        var bytes = [MemberCall.Code.probe.rawValue]
        bytes.appendLittleEndian(cluster.rawValue)
        if let yielding { bytes.appendLittleEndian(yielding.rawValue) }
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(DecodingFault) {
        var reader = BytesReader(bytes)
        guard try reader.readUInt8() == MemberCall.Code.probe.rawValue else { throw .invalid(field: "code") }
        cluster = ClusterID(try reader.readUInt64())
        if reader.remaining > 0 { yielding = Incarnation(try reader.readUInt64()) }
        try reader.expectEnd()
    }
}
