import Authorization
import Crypto
import CryptoExtras
package import MetadataState

/// A generated master key as a backup carries it, sealed under secrets that the operator holds. See docs/formats/backup.md.
package enum CarriedKey {
    private static let layout: UInt8 = 1
    private static let saltByteCount = 16
    private static let context = "rustfs-metadata/backup/1"

    /// Blocks for a fraction of a second for each password.
    ///
    /// - Parameters:
    ///   - generated: the master keys that exist only in the data directory.
    ///   - passwords: the root secret key unless it is public, and the admin token. Each one alone opens the result.
    /// - Returns: as `BackupHeader.masterKey`.
    package static func make(
        for records: AccessRecords, generated: [String], configured: [String], passwords: [String?]
    ) -> [UInt8]? {
        let needed = SecretSealer.needed(among: generated, beside: configured, in: records)
        guard SecretSealer(masterSecrets: configured + needed).opens(records) else { return [] }
        if needed.isEmpty { return nil }
        let salt = (0..<saltByteCount).map { _ in UInt8.random(in: .min ... .max) }
        var (kinds, boxes) = (UInt8(0), [UInt8]())
        for (place, password) in passwords.enumerated() {
            guard let key = password.flatMap({ key(from: $0, salt: salt) }) else { continue }
            kinds |= 1 << place
            boxes += SecretSealer.seal(Array(needed.joined(separator: "\n").utf8), with: key, boundTo: context)
        }
        return boxes.isEmpty ? [] : [layout, kinds] + salt + boxes
    }

    /// Blocks like `make`.
    ///
    /// - Returns: the master keys, or none if no password fits.
    package static func open(_ bytes: [UInt8], with passwords: [String]) -> [String] {
        let start = 2 + saltByteCount
        guard bytes.count > start, bytes[0] == layout, bytes[1] > 0 else { return [] }
        let size = (bytes.count - start) / bytes[1].nonzeroBitCount
        let boxes = (0..<bytes[1].nonzeroBitCount).map { Array(bytes[(start + $0 * size)...].prefix(size)) }
        for password in passwords {
            guard let key = key(from: password, salt: Array(bytes[2..<start])),
                let text = boxes.compactMap({ SecretSealer.open($0, with: key, boundTo: context) }).first
            else { continue }
            return text.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
        }
        return []
    }

    /// A root secret key may have been chosen by a person, so every guess must be costly. The layout fixes the cost, so that no file
    /// can ask for more than these 32 MiB.
    ///
    /// - Returns: nil if there is not that much memory.
    private static func key(from password: String, salt: [UInt8]) -> SymmetricKey? {
        try? KDF.Scrypt.deriveKey(
            from: Array(password.utf8), salt: salt, outputByteCount: 32, rounds: 1 << 15, blockSize: 8, parallelism: 3)
    }
}
