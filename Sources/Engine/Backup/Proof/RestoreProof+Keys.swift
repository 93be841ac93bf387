import KeyValueStore
import Maintenance
import MetadataState

/// The master key, and the data keys of encrypted objects.
extension RestoreProof {
    private struct Entry: Sendable {
        var request: RewrapKey
        let content: EncryptedContent
        /// The running state's wrapping of the same data key.
        var running: WrappedKey?
        var verdict = KeyVerdict.untried

        /// - Returns: the amendment, if the running state's wrapping is the better one.
        mutating func choose(_ probe: (any KeyProbe)?, _ records: AccessRecords) async -> StateAmendment? {
            verdict = await probe?.verdict(on: request.new, with: records) ?? .untried
            guard let running, running != request.new else { return nil }
            let other = await probe?.verdict(on: running, with: records) ?? .untried
            guard KeyVerdict.prefers(running: other, to: verdict) else { return nil }
            (request.expected, request.new, verdict) = (request.new, running, other)
            return .rewrap(request)
        }
    }

    /// - Returns: whether the state has any.
    mutating func proveKeys(with probe: (any KeyProbe)?) async throws(BackupError) -> Bool {
        let view = try await Self.view(of: finder.cluster)
        let master = try await proveMasterKey(with: probe, replacing: view?.access)
        let (records, sealingKeys) = try await read { saved throws(MetadataReadError) in
            try saved.accessRecords(keepingKeysOf: view?.access)
        }
        var (failed, usesBuiltInKey, hasKeys) = ([Entry](), false, false)
        var place: [UInt8]? = []
        while let page = try await entries(from: &place, of: nil, beside: view?.snapshot) {
            var amendments: [StateAmendment] = []
            for var entry in page {
                hasKeys = true
                if let amendment = await entry.choose(probe, records) { amendments.append(amendment) }
                if entry.request.new.provider == .builtIn { usesBuiltInKey = true }
                if case .fails = entry.verdict { failed.append(entry) }
            }
            if exceedsBound(failed.count) { try refuse(failed, master?.problem) }
            try await amend(amendments)
        }
        if let view, !failed.isEmpty { try await followRenames(of: &failed, in: view.snapshot, probe, records) }
        if usesBuiltInKey || failed.contains(where: { $0.request.new.provider == .builtIn }) {
            try await amend(sealingKeys.map { .keep($0) })
        }
        failed.removeAll { $0.verdict == .opens }
        if !finder.skipsLost { try refuse(failed, master?.problem) }
        findings.keyless = failed.map(\.content.object)
        return hasKeys || master != nil
    }

    /// - Returns: nil if the state needs none.
    private mutating func proveMasterKey(
        with probe: (any KeyProbe)?, replacing running: AccessRecords?
    ) async throws(BackupError) -> MasterKeyFinding? {
        let saved = try await read { saved throws(MetadataReadError) in try saved.accessRecords(keepingKeysOf: nil).records }
        guard let probe, !saved.sealingRecords.isEmpty else { return nil }
        let finding = await probe.unlock(saved, replacing: running, carried: file.header.masterKey)
        findings.lockedKeyCount = finding.problem == nil ? 0 : saved.accessKeyIDs.count
        recoveredSecrets = finding.recovered
        try await amend(finding.changes.map { .keep($0) })
        return finding
    }

    private func refuse(_ failed: [Entry], _ masterKeyProblem: String?) throws(BackupError) {
        var (losses, reasons) = ([String](), [String]())
        if let masterKeyProblem {
            losses.append("\(findings.lockedKeyCount) access keys that would not work")
            reasons.append(masterKeyProblem)
        }
        if case .fails(let reason)? = failed.first(where: { $0.verdict != .untried })?.verdict {
            losses.append("\(failed.count) encrypted objects that would be unreadable")
            if reason != masterKeyProblem { reasons.append(reason) }
        }
        if losses.isEmpty { return }
        throw .keyless(path: file.path, what: losses.joined(separator: " and "), reason: reasons.joined(separator: " "))
    }

    /// A rename, or the completion of an upload, takes the data key to another record.
    private mutating func followRenames(
        of failed: inout [Entry], in running: RocksDBSnapshot, _ probe: (any KeyProbe)?, _ records: AccessRecords
    ) async throws(BackupError) {
        var wanted: [EncryptedContent.Identity: [Int]] = [:]
        for (index, entry) in failed.enumerated() {
            for identity in entry.content.identities { wanted[identity, default: []].append(index) }
        }
        var place: [UInt8]? = []
        while let page = try await entries(from: &place, of: running, beside: nil) {
            var amendments: [StateAmendment] = []
            for content in page.map(\.content) {
                for index in content.identities.flatMap({ wanted[$0] ?? [] }) where failed[index].verdict != .opens {
                    failed[index].running = content.key
                    if let amendment = await failed[index].choose(probe, records) { amendments.append(amendment) }
                }
            }
            try await amend(amendments)
        }
    }

    /// - Returns: the next page, or nil at the end.
    private func entries(
        from place: inout [UInt8]?, of snapshot: RocksDBSnapshot?, beside running: RocksDBSnapshot?
    ) async throws(BackupError) -> [Entry]? {
        guard let start = place else { return nil }
        let (entries, next) = try await read(snapshot) { [pageCount] state throws(MetadataReadError) -> ([Entry], [UInt8]?) in
            let scan = try WrappedKeyScan(state, from: start, countMax: pageCount)
            var entries: [Entry] = []
            for request in scan.findings.map(\.request) {
                guard let content = try state.encryptedContent(at: request) else { continue }
                let other = try running.map { MetadataReader($0, tier: .all) }?.encryptedContent(at: request)
                let isSame = other?.identities.isDisjoint(with: content.identities) == false
                entries.append(Entry(request: request, content: content, running: isSame ? other?.key : nil))
            }
            return (entries, scan.next)
        }
        place = next
        return entries
    }
}
