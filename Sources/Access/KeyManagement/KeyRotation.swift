import Crypto
import Encryption
package import Engines
import KeyValueStore
import Maintenance
package import MetadataState

/// Moves data keys to the current versions of the server's keys, without reading any body.
package struct KeyRotation<Engine: CoordinatedEngine>: Sendable {
    /// What depends on one version of a key.
    package struct Usage: Sendable {
        package var versionCount = 0
        package var uploadCount = 0
        /// Those of both that a rewrap would change.
        package var outdatedCount = 0
        /// Why this node cannot read or rewrap them.
        package var problem: String?
    }

    package struct Page: Sendable {
        package var rewrappedCount = 0
        package var failedCount = 0
        /// One of the reasons.
        package var problem: String?
        package var next: [UInt8]?
    }

    /// Leaves most of the connections to Vault to clients.
    private static var taskCount: Int { 4 }

    private let engine: Engine
    private let keys: KeyManager

    package init(engine: Engine, keys: KeyManager) { (self.engine, self.keys) = (engine, keys) }

    /// Counts in one snapshot. Otherwise a rename could move a version behind the scan, and its key would seem unused.
    package func usage() async throws(EngineError) -> [KeyVersion: Usage] {
        await keys.keyring?.reload(keys.logger)
        let view = try await engine.scan(.linearizable) { reader throws(MetadataReadError) in reader.view }
        var usages: [KeyVersion: Usage] = [:]
        var targets = Targets(keys: keys)
        var next: [UInt8]? = []
        while let place = next {
            let scan = try await engine.scan(.linearizable) { _ throws(MetadataReadError) in
                try WrappedKeyScan(EngineReader(view, tier: .all).metadata, from: place, countMax: 10_000)
            }
            for finding in scan.findings {
                let version = KeyVersion(of: finding.request.expected)
                var usage = usages[version] ?? Usage()
                if usages[version] == nil {
                    do throws(KeyError) { _ = try await keys.unwrapUncounted(finding.request.expected, for: .reading) } catch {
                        usage.problem = error.message
                    }
                }
                if finding.request.isUpload { usage.uploadCount += 1 } else { usage.versionCount += 1 }
                let target = await targets.version(for: finding.keyID)
                if target != .success(version) { usage.outdatedCount += 1 }
                if case .failure(let error) = target { usage.problem = usage.problem ?? error.message }
                usages[version] = usage
            }
            next = scan.next
        }
        return usages
    }

    /// Rewraps as many as fit into one log entry. It can be repeated, whatever its outcome.
    /// - Parameters:
    ///   - place: `next` of the page before, or empty.
    ///   - doubt: why other nodes may lack the keyring key with this fingerprint. Nothing moves to such a key.
    package func rewrap(from place: [UInt8], doubt: (String) async -> String?) async throws(EngineError) -> Page {
        let scan = try await engine.scan(.linearizable) { reader throws(MetadataReadError) in
            try WrappedKeyScan(reader.metadata, from: place, countMax: 500)
        }
        var page = Page(next: scan.next)
        func fail(_ problem: String) { (page.failedCount, page.problem) = (page.failedCount + 1, problem) }
        var targets = Targets(keys: keys)
        var outdated: [WrappedKeyScan.Finding] = []
        for finding in scan.findings {
            switch await targets.version(for: finding.keyID) {
            case .success(let target): if target != KeyVersion(of: finding.request.expected) { outdated.append(finding) }
            case .failure(let error): fail(error.message)
            }
        }
        var changes: [MetadataChange] = []
        var doubts: [KeyVersion: String?] = [:]
        for result in await keys.rewrapping(outdated, taskCount: Self.taskCount) {
            switch result {
            case .success(let request):
                // The keyring may have changed since the targets were chosen.
                let used = KeyVersion(of: request.new)
                if used.provider == .keyring, !doubts.keys.contains(used) { doubts[used] = .some(await doubt(used.version)) }
                if case let reason?? = doubts[used] {
                    fail("Objects cannot move to the \(used): \(reason).")
                } else {
                    changes.append(request.change)
                }
            case .failure(let error): fail(error.message)
            }
        }
        guard case .batch(let results)? = try await engine.write(.batchOps(changes)).get() else {
            preconditionFailure("a strong batch is answered with its results")
        }
        for result in results {
            switch result {
            case .success: page.rewrappedCount += 1
            // It was deleted, moved or rewrapped in the meantime.
            case .failure(let error) where error.code == .preconditionFailed || error.code == .noSuchBucket: break
            case .failure(let error): throw error
            }
        }
        return page
    }
}

/// Asks only once for the current version of each key.
private struct Targets {
    let keys: KeyManager
    var known: [String: Result<KeyVersion, KeyError>] = [:]

    mutating func version(for keyID: String) async -> Result<KeyVersion, KeyError> {
        if let version = known[keyID] { return version }
        let version = await keys.currentVersion(keyID: keyID)
        known[keyID] = version
        return version
    }
}

extension KeyManager {
    /// Reads the file again first.
    package func keyringHas(fingerprint: String) async -> Bool {
        await keyring?.reload(logger)
        return keyring?.keys.all.contains { KeyVersion(of: $0.label).version == fingerprint } ?? false
    }

    fileprivate func rewrapping(_ findings: [WrappedKeyScan.Finding], taskCount: Int) async -> [Result<RewrapKey, KeyError>] {
        await withTaskGroup(of: Result<RewrapKey, KeyError>.self) { group in
            var results: [Result<RewrapKey, KeyError>] = []
            for (index, finding) in findings.enumerated() {
                if index >= taskCount, let result = await group.next() { results.append(result) }
                group.addTask { await self.rewrapping(finding) }
            }
            for await result in group { results.append(result) }
            return results
        }
    }

    private func rewrapping(_ finding: WrappedKeyScan.Finding) async -> Result<RewrapKey, KeyError> {
        do throws(KeyError) {
            var request = finding.request
            let dataKey = try await unwrapUncounted(request.expected, for: .writing)
            request.new = try await wrapUncounted(dataKey, keyID: finding.keyID)
            // The old wrapping is the only other copy of the data key. Vault's client has made this check already.
            if request.new.provider != .vault, try await unwrapUncounted(request.new, for: .writing) != dataKey {
                throw .unavailable("The \(KeyVersion(of: request.new)) does not return what it has encrypted.")
            }
            return .success(request)
        } catch { return .failure(error) }
    }
}
