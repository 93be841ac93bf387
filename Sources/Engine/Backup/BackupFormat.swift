import Checksum
import MetadataState
import ObjectDataStore

/// The layout of a backup file (`.snap`). Drawn and argued in docs/formats/backup.md, which a test compares with this.
///
///     header │ each store file, its CRC32C │ each body: head, content, blocks' checksums, their CRC32C │ end
package enum BackupFormat {
    package static let version: UInt32 = 5
    /// The first version whose header has a `BackupOutside`. Files without one keep an earlier version.
    static let outsideVersion: UInt32 = 3
    /// The same for `BackupContents`.
    static let contentsVersion: UInt32 = 4
    /// The same for a master key.
    static let masterKeyVersion: UInt32 = 5
    /// The newest cluster version whose records this build reads, and so the version of a single node's state.
    package static let stateVersionMax: UInt32 = ClusterVersion.newest.rawValue
    package static let headerMagic = Array("RFSMBKUP".utf8)
    package static let endMagic = Array("RFSMBKND".utf8)
    /// Magic, version, byte count: what stands at the beginning of each version.
    package static let headByteCount = 16
    /// A million files of the longest names.
    package static let headerByteCountMax = 128 << 20
    package static let fileCountMax = 1 << 20
    package static let checksumByteCount = 4
    package static let bodyHeadByteCount = 28
    package static let endByteCount = 36
    /// Of the whole file, so that no sum of sizes overflows.
    package static let byteCountMax: UInt64 = 1 << 60
    /// What a file's name must end with.
    package static let nameSuffix = ".snap"
    static let claimPrefix = "backup-"

    /// "rustfs-snapshot1" is not secret: it only separates this use of the hash from others.
    static let digestKey = SipHash128.Key(k0: 0x7275_7374_6673_2d73, k1: 0x6e61_7073_686f_7431)

    /// With its head and its checksums.
    static func framedByteCount(ofBody length: UInt64) -> UInt64 {
        UInt64(bodyHeadByteCount) + length + UInt64(checksumByteCount) * (BodyFormat.blockCount(length: length) + 1)
    }

    static func checksum(_ bytes: [UInt8]) -> UInt32 { unsafe bytes.withUnsafeBytes { unsafe CRC32C.checksum($0) } }
}
