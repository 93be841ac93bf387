import KeyValueStore
import MetadataState

/// A client with a lease that contends for the lock. It never notices that it has lost either.
private final class Holder {
    let lease: UInt64
    /// It does nothing after this time.
    let end: UInt64
    var holdsLock = false

    init(lease: UInt64, end: UInt64) { (self.lease, self.end) = (lease, end) }

    var key: String { CoordinatedState.lockPrefix + "\(lease)" }
}

extension SimulatedCoordination {
    func beginHolder() {
        let (sent, ttl) = (now, UInt64(simulation.taskRandom.pick([1000, 1000, 1500])))
        let grant = GrantLease(account: CoordinatedState.owner.canonicalID, holder: "holder", ttlMilliseconds: ttl)
        submit(.change(grant.change)) { [self] reply in
            guard case .number(let lease) = reply else { throw InvariantViolation(.requestsApplyOnce, "a grant gets \(reply)") }
            try oracle.promised(lease, milliseconds: ttl, sent: sent)
            let holder = Holder(lease: lease, end: now + UInt64(simulation.taskRandom.next(in: 0...5_000_000)))
            renew(holder)
            let conditions = WriteConditions(ifRevision: 0, lease: CoordinationWorkload.lease(lease))
            submit(.change(CoordinationWorkload.put(holder.key, value: 0, conditions))) { [self] reply in
                if case .put(let put) = reply { contend(holder, token: put.revision) }
            }
        }
    }

    private func renew(_ holder: Holder) {
        // Some keep-alives come at the last moment, or just after it.
        simulation.after(simulation.taskRandom.chance(1, in: 5) ? 900...1200 : 50...400) { [self] in
            guard !isHealing, now < holder.end else { return }
            renew(holder)
            keepAlive(holder.lease) { [oracle, sent = now] time in
                guard time.ttlMilliseconds > 0 else { return try oracle.calledGone(holder.lease, sent: sent) }
                try oracle.promised(holder.lease, milliseconds: time.ttlMilliseconds, sent: sent)
            }
        }
    }

    private func contend(_ holder: Holder, token: UInt64) {
        guard !isHealing, now < holder.end else { return }
        simulation.after(50...400) { self.contend(holder, token: token) }
        guard holder.holdsLock else { return lookAtLock(holder, token: token) }
        let (bucket, key) = (Action.reference(CoordinatedState.flatBucket), Action.key(holder.key))
        switch simulation.taskRandom.next(below: 8) {
        case 0: submit(.change(RevokeLease(lease: CoordinationWorkload.lease(holder.lease)).change))
        case 1, 2: submit(.change(DeleteObject(bucket: bucket, key: key, owner: CoordinatedState.owner).change))
        default:
            let check = CheckObject(bucket: bucket, key: key, conditions: WriteConditions(ifRevision: token))
            submit(.transaction([.checkObject(check), CoordinationWorkload.put(CoordinatedState.guardedKey, value: token)]))
        }
    }

    private func lookAtLock(_ holder: Holder, token: UInt64) {
        guard let node = simulation.anyNode() else { return }
        clients.awaitRead(on: node) { [self] reader in
            guard let bucket = try reader.bucket(named: CoordinatedState.flatBucket) else { return }
            var listing = ListObjects(bucket: Action.reference(CoordinatedState.flatBucket))
            listing.detail = .stamps
            let page = try reader.listObjects(listing, in: bucket)
            let contenders = zip(page.objects, page.stamps).filter { "\($0.0.key)".hasPrefix(CoordinatedState.lockPrefix) }
            guard let first = contenders.min(by: { $0.1.revision < $1.1.revision })?.0, "\(first.key)" == holder.key else {
                return
            }
            holder.holdsLock = true
            try oracle.acquired(token: token, lease: holder.lease)
        }
    }
}
