import Crypto
package import ReplicaCore
import TextFormats

/// The text of a join token: `rustfs-join.CLUSTER.SECRET`. The cluster's id only serves to explain a mix-up.
package struct JoinSecret: Sendable {
    private static let prefix: Substring = "rustfs-join"
    private static let randomByteCount = 32

    package let text: String
    package let cluster: ClusterID

    package init(of cluster: ClusterID) {
        let bytes = (0..<Self.randomByteCount).map { _ in UInt8.random(in: .min ... .max) }
        text = "\(Self.prefix).\(cluster).\(String(decoding: Hexadecimal.encode(bytes), as: UTF8.self))"
        self.cluster = cluster
    }

    package init?(parsing text: String) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, parts[0] == Self.prefix, let cluster = UInt64(parts[1]),
            parts[2].utf8.count == 2 * Self.randomByteCount, parts[2].utf8.allSatisfy({ Hexadecimal.value(of: $0) != nil })
        else { return nil }
        self.text = text
        self.cluster = ClusterID(cluster)
    }

    package var hash: [UInt8] { Array(SHA256.hash(data: Array(text.utf8))) }
}
