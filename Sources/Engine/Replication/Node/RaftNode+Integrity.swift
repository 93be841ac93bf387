import BodyReplication
import FileAccess
import Logging
import MetadataState
import NIOCore
package import Raft
package import ReplicaCore

/// How this node's store is, for the status and the metrics.
package struct StoreStatus: Sendable {
    package var health = StoreHealth()
    package var isChecking = false
    /// Since the last check came to a verdict; nil: none has, on this store.
    package var millisecondsSinceCheck: UInt64?
    package var rebuildCount: UInt64 = 0
}

/// Checks of the store, and what is done about their findings.
extension RaftNode {
    private static let pollInterval = Duration.milliseconds(50)

    /// Has every member check its store at or after the entry, and waits for those that are heard from, until the time is over.
    package func checkStores(at index: LogIndex, timeoutMilliseconds: UInt64) async -> [NodeID: StoreVerdict] {
        let deadline = BootClock.now.adding(milliseconds: timeoutMilliseconds)
        // A member that has just started has not reported yet.
        let patience = BootClock.now.adding(milliseconds: configuration.replica.unreachableMilliseconds)
        var verdicts: [NodeID: StoreVerdict] = [:]
        while !isClosed, let newest = try? await loop.submit({ [self] in askForVerdicts(since: index) }).get() {
            // Damage that was seen is reported, although a quick rebuild may end it before all have answered.
            verdicts.merge(newest) { old, new in old == .damaged ? old : new }
            let isOpen = verdicts.values.contains { $0 == .checking || $0 == .silent && BootClock.now < patience }
            guard isOpen, BootClock.now < deadline, (try? await Task.sleep(for: Self.pollInterval)) != nil else { break }
        }
        return verdicts
    }

    private func askForVerdicts(since index: LogIndex) -> [NodeID: StoreVerdict] {
        handle(.checkStores(index))
        let local = replica.local
        let verdicts = local.core.configuration.members.map { member in
            (member, stopReason == nil ? replica.integrity.verdict(of: member, since: index, local) : .silent)
        }
        return Dictionary(uniqueKeysWithValues: verdicts)
    }

    var storeStatus: StoreStatus {
        let integrity = replica.integrity
        return StoreStatus(
            health: replica.local.store, isChecking: integrity.isChecking,
            millisecondsSinceCheck: integrity.checkedAt.map { BootClock.now.milliseconds(since: $0) },
            rebuildCount: integrity.rebuildCount)
    }

    // MARK: Effects

    func checkStore(_ check: StoreCheck) {
        storeChecks.run(check, of: { [applier] in applier.store }, in: storage) { [self] in
            post(.event(.storeChecked(check.number, $0)))
        }
    }

    func take(_ health: StoreHealth) {
        applier.withhold(health.isWithheld)
        guard let damage = health.damage else {
            logger.notice("The store passed its check and is healthy again")
            return writeDown { storage throws(FileSystemError) in try storage.forgetDamage() }
        }
        let consequence =
            health.isWithheld
            ? "this node serves no requests until it has rebuilt the store from a peer"
            : "no other voter has an intact copy, so this node keeps serving: restore a backup"
        logger.critical("The store is damaged", metadata: ["finding": "\(damage)", "consequence": "\(consequence)"])
        remember(.damaged(damage))
    }

    /// For the next start.
    func remember(_ finding: StoreFinding) {
        writeDown { storage throws(FileSystemError) in try storage.write(finding) }
    }

    private func writeDown(_ change: @escaping @Sendable (StateStorage) throws(FileSystemError) -> Void) {
        onDisk { [logger] storage in
            do throws(FileSystemError) { try change(storage) } catch {
                logger.error("Failed to record the store's condition", metadata: ["error": "\(error)"])
            }
        }
    }
}
