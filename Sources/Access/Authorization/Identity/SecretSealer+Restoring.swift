import Crypto
import IAM
package import MetadataState

/// Which master keys a saved state needs.
extension SecretSealer {
    /// Those of the candidates that open a sealing key which neither a configured secret nor an earlier candidate opens.
    package static func needed(among candidates: [String], beside configured: [String], in records: AccessRecords) -> [String] {
        func reach(_ more: [String]) -> Int { SecretSealer(masterSecrets: configured + more).allKeys(in: records).count }
        return candidates.reduce(into: []) { chosen, next in if reach(chosen + [next]) > reach(chosen) { chosen.append(next) } }
    }

    /// Also true of a state that has no sealing key.
    package func opens(_ records: AccessRecords) -> Bool { records[Self.recordKey] == nil || (try? key(in: records)) != nil }

    /// The changes after which this sealer's present master key opens every sealing key that `other` opens.
    package func adopting(keysIn records: AccessRecords, from other: SecretSealer) -> [AccessChange] {
        guard hasMasterKey else { return [] }
        return records.sealingRecords.compactMap { name, stored in
            guard !boxes(of: stored).contains(where: { $0.keyIndex == 0 }),
                let bytes = other.boxes(of: stored).compactMap({ $0.content }).first
            else { return nil }
            return AccessChange(key: name, value: record(of: SymmetricKey(data: bytes)))
        }
    }

    /// For a saved state whose sealing key this sealer does not open. The record of the running state can take its place if it holds
    /// the same key. A state without access keys makes a new one when it needs it.
    ///
    /// - Returns: nil if users would be locked out.
    package func replacingKey(in saved: AccessRecords, byThatOf running: AccessRecords?) -> [AccessChange]? {
        let current = running.flatMap { try? key(in: $0) }
        let directory = IAMDirectory(saved, cache: PolicyCache(), canonicalID: { _ in nil })
        let ids = saved.accessKeyIDs
        let isSame = ids.contains { id in
            guard let current, let sealed = try? directory.secret(ofAccessKey: id)?.sealed else { return false }
            return Self.open(sealed, with: current, boundTo: id) != nil
        }
        guard ids.isEmpty || isSame, let old = saved[Self.recordKey] else { return nil }
        return [Self.retiring(old), AccessChange(key: Self.recordKey, value: isSame ? running?[Self.recordKey] : nil)]
    }
}
