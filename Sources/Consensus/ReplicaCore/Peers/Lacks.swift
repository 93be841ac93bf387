package import Raft

/// What keeps a member from serving all reads and writes as a voter (docs/reference/takeover.md).
///
/// Unlike a `NodeProblem`, a lack does not make the member unhealthy. Its bits lie above theirs, so both travel in one finding.
package struct Lacks: OptionSet, Hashable, Sendable {
    package let rawValue: UInt32

    package init(rawValue: UInt32) { self.rawValue = rawValue }

    package static let contact = Lacks(rawValue: 1 << 16)
    package static let log = Lacks(rawValue: 1 << 17)
    package static let bodies = Lacks(rawValue: 1 << 18)
    package static let soundStore = Lacks(rawValue: 1 << 19)
    package static let version = Lacks(rawValue: 1 << 20)
    package static let check = Lacks(rawValue: 1 << 21)
    package static let diskSpace = Lacks(rawValue: 1 << 22)
    package static let masterKey = Lacks(rawValue: 1 << 23)
    /// Apart from `objectKey`, so that a key that all members have lost does not excuse the lack of another.
    package static let leaderKey = Lacks(rawValue: 1 << 24)
    package static let objectKey = Lacks(rawValue: 1 << 25)
    package static let keyringFile = Lacks(rawValue: 1 << 26)
    package static let vault = Lacks(rawValue: 1 << 27)
    package static let storeSettings = Lacks(rawValue: 1 << 28)
    package static let storeAccess = Lacks(rawValue: 1 << 29)

    package static let keys: Lacks = [.leaderKey, .objectKey, .keyringFile, .vault]
    /// Only the member's own driver can find these.
    static let observed = keys.union([.check, .diskSpace, .storeAccess])
    /// Consensus is safe without these.
    static let supplies = keys.union([.diskSpace, .masterKey, .storeSettings, .storeAccess])

    private static let table: [(lack: Lacks, code: String, words: String)] = [
        (.contact, "contact", "is not responding"),
        (.log, "log", "has not caught up with the log"),
        (.bodies, "bodies", "has not confirmed its bodies"),
        (.soundStore, "sound_store", "has a damaged, copied or outdated data directory"),
        (.version, "version", "runs a release that is too old"),
        (.check, "check", "has not compared its keys with a leader's yet"),
        (.diskSpace, "disk_space", "has no disk space for writes"),
        (.masterKey, "master_key", "lacks the master key"),
        (.leaderKey, "leader_key", "lacks an encryption key that the leader uses"),
        (.objectKey, "object_key", "lacks an encryption key that stored objects need"),
        (.keyringFile, "keyring_file", "cannot load its keyring file, so it would not restart"),
        (.vault, "vault", "cannot use the keys in Vault"),
        (.storeSettings, "store_settings", "has no settings for an outside store that is in use"),
        (.storeAccess, "store_access", "cannot use an outside store"),
    ]

    /// The words continue "node 4".
    package var all: [(lack: Lacks, code: String, words: String)] { Self.table.filter { contains($0.lack) } }

    package func sentences(about node: NodeID) -> [String] { all.map { "Node \(node) \($0.words)." } }

    /// Only the first, because peers limit the length of a reason.
    func reason(about node: NodeID) -> String? { all.first.map { "node \(node) \($0.words)" } }
}
