import FoundationEssentials
import MetadataState
package import ReplicaCore

/// How a directory came into its cluster: the content of `<data>/JOIN` (docs/formats/join.md).
package struct JoinRecord: Codable, Sendable {
    enum Stage: String, Codable {
        /// Only the incarnation is known. The cluster may have admitted it already.
        case asking
        case admitted
        /// The directories have their identity and their marks.
        case opened
        /// A reader that is no member any more.
        case left
        /// Its directories are being emptied. The incarnation is the one to ask with afterwards.
        case clearing
    }

    static let fileName = "JOIN"
    /// Room for the most members that a cluster can have, with the longest addresses.
    static let byteCountMax = 1 << 20
    private static let header: [UInt8] = Array("RFSMJOIN".utf8) + [1, 0, 0, 0]

    var stage: Stage
    var incarnation = UInt64.random(in: 1 ... .max)
    package var id: UInt64 = 0
    var clusterID: UInt64 = 0
    /// It differs from `clusterID` if the token is older than a promotion. Nil after `rejoin`, which has a token of its own.
    var tokenClusterID: UInt64?
    var isReader = false
    var site = ""
    var zone = ""
    var address = ""
    package var members: [ClusterConfiguration.Node] = []

    package var cluster: ClusterID { ClusterID(clusterID) }

    func encoded() throws -> [UInt8] { Self.sealed(Array(try JSONEncoder().encode(self))) }

    /// - Returns: nil if it is damaged, or of a newer layout.
    static func decoded(_ bytes: [UInt8]) -> JoinRecord? {
        let json = Array(bytes.dropFirst(header.count).dropLast(4))
        guard bytes == sealed(json) else { return nil }
        return try? JSONDecoder().decode(JoinRecord.self, from: Data(json))
    }

    private static func sealed(_ json: [UInt8]) -> [UInt8] {
        var bytes = header + json
        bytes.appendLittleEndian(bytes.checksum)
        return bytes
    }
}
