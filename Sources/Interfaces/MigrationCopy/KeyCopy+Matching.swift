import MetadataState
import Migration
import S3API
import S3Requests

/// Finds out which versions of the source already have a copy here.
extension KeyCopy {
    /// What is present must be the beginning of the history, unless the run overwrites.
    func matchFromStart() async throws -> Match {
        let places = Dictionary(grouping: present.indices) { present[$0].modifiedMilliseconds }
        let byTime = Dictionary(grouping: history, by: \.modifiedMilliseconds)
        /// Among versions with the same content, the time tells which one a copy belongs to.
        func isCopy(at place: Int, of theirs: SourceVersion) async throws -> Bool {
            guard try await !isRenewed(theirs, since: present[place]), try await isSame(theirs, present[place]) else {
                return false
            }
            if theirs.isDeleteMarker || theirs.modifiedMilliseconds == present[place].modifiedMilliseconds { return true }
            // In another maker's store, two times are equal only by chance.
            if run.maker != .ours { return true }
            for later in places[theirs.modifiedMilliseconds] ?? [] where later > place {
                if try await isSame(theirs, present[later]) { return false }
            }
            for other in byTime[present[place].modifiedMilliseconds] ?? [] {
                if try await isSame(other, present[place]) { return false }
            }
            return true
        }
        var match = Match()
        for (theirs, place) in zip(history, present.indices) {
            guard try await isCopy(at: place, of: theirs) else { break }
            match.pairs.append((theirs, present[place]))
        }
        match.missing = history[match.pairs.count...]
        guard match.pairs.count < present.count, let theirs = history.last, let ours = present.last else { return match }
        guard run.options.overwrites else {
            throw MigrationError("it differs from the existing object, which is kept (see --overwrite)")
        }
        // Versions can only be added on top, so all that follow the first missing one are copied, even if some are here.
        for place in match.pairs.count..<present.count {
            guard let next = match.missing.first, try await isCopy(at: place, of: next) else { continue }
            match.pairs.append((match.missing.removeFirst(), present[place]))
        }
        if match.missing.isEmpty, match.pairs.last?.ours != ours {
            if try await isCopy(at: present.count - 1, of: theirs) {
                match.pairs.append((theirs, ours))
            } else {
                match.missing = [theirs]
            }
        }
        // Below cluster version 14, an old date would hide the replaced version from point-in-time reads, and expire it early.
        (match.keepsTimes, match.overwrites) = (!outlivesOverwrite(ours), true)
        if history.count > 1 { run.log.remark(name, "it has additional versions here, which are kept") }
        return match
    }

    private func outlivesOverwrite(_ ours: SourceVersion) -> Bool { !ours.isDeleteMarker && (ours.id != "null" || isVersioned) }

    /// Whether one more version could make a rule remove an older one that the source keeps.
    private var mayDisplaceVersion: Bool {
        let rules = (controls.rules ?? controls.sourceRules)?.rules ?? []
        return history.count > 1
            && rules.contains { $0.newerNoncurrentVersions != nil && key.bytes.starts(with: $0.filter.prefix) }
    }

    /// Clients write an object again to keep it from expiring. A copy with the earlier date would expire all the same.
    func isRenewed(_ theirs: SourceVersion, since ours: SourceVersion) async throws -> Bool {
        if theirs.isDeleteMarker || ours.isDeleteMarker || theirs.size != ours.size { return false }
        let (now, skew) = (S3ServiceConfiguration.systemClock(), SourceClock.skewMillisecondsMax)
        let replacesCurrent = run.options.overwrites && theirs == history.last
        /// How much of a difference is put down to the clocks.
        func tolerance(for time: UInt64) -> UInt64 {
            guard replacesCurrent else { return skew }
            // A needless copy does no harm if it replaces the earlier one.
            guard outlivesOverwrite(ours) else { return 0 }
            // The lead may have been larger when the version was written. A date that is still to come proves that it was.
            return mayDisplaceVersion || time > now + clock.leadMilliseconds ? skew : clock.leadMilliseconds
        }
        func isLater(_ time: UInt64) -> Bool {
            if time > now + skew { return replacesCurrent && !mayDisplaceVersion && now > ours.modifiedMilliseconds + skew }
            // Headers give whole seconds.
            return time / 1000 > (ours.modifiedMilliseconds + tolerance(for: time)) / 1000
        }
        guard isLater(theirs.modifiedMilliseconds) else { return false }
        // Where a listing and the headers disagree, a copy gets the time from the headers.
        do {
            return isLater(try await original(theirs).head.modifiedMilliseconds)
        } catch let error as MigrationError where !error.isTransient {
            // The attempt to copy it reports the error. Failing here would also keep the newest version from being copied.
            return true
        }
    }

    /// Each server applies lifecycle rules on its own schedule, so either may lack old versions or have one more delete marker.
    /// Copies are then recognized by their times. Nil: expiry does not explain what is here.
    func matchAfterExpiry() async throws -> Match? {
        guard mayExpire(by: controls.rules) || mayExpire(by: controls.sourceRules) else { return nil }
        guard let newest = present.lastIndex(where: { !$0.isDeleteMarker }) else {
            if let ours = present.last, let theirs = history.last, theirs.isDeleteMarker, history.count > 1 {
                for gone in history.indices.dropLast() where try await !isDue(noncurrent: gone) { return nil }
                return Match(pairs: [(theirs, ours)], expired: history.dropLast())
            }
            guard present.isEmpty, history.count == 1, mayExpire(by: controls.rules) else { return nil }
            if history[0].isDeleteMarker { return Match(expired: history) }
            // With versioning, an expired object is still there as a noncurrent version.
            guard !isVersioned, try await hasExpired(history[0]) else { return nil }
            return Match(expired: history)
        }
        let byTime = Dictionary(grouping: history.indices) { history[$0].modifiedMilliseconds }
        var (match, next) = (Match(), 0)
        copies: for (place, ours) in present[...newest].enumerated() {
            if ours.isDeleteMarker {
                guard next < history.count, history[next].isDeleteMarker else { continue }
                match.pairs.append((history[next], ours))
                next += 1
                continue
            }
            let candidates = byTime[ours.modifiedMilliseconds] ?? []
            for index in candidates where index >= next {
                guard try await isSame(history[index], ours) else { continue }
                // A delete marker with nothing below it hides nothing.
                for gone in next..<index where !(history[gone].isDeleteMarker && match.pairs.isEmpty) {
                    guard try await isDue(noncurrent: gone) else { return nil }
                }
                match.expired += history[next..<index]
                match.pairs.append((history[index], ours))
                next = index + 1
                continue copies
            }
            // Only a noncurrent version that is older than the source's next one can have expired there.
            guard next < history.count, place < newest || place + 1 < present.count && history[next].isDeleteMarker,
                ours.modifiedMilliseconds <= history[next].modifiedMilliseconds,
                candidates.isEmpty || !run.options.comparesBytes
            else { return nil }
        }
        guard match.expired.isEmpty || mayExpire(by: controls.rules) else { return nil }
        match.missing = history[next...]
        let below = match.pairs.last { !$0.theirs.isDeleteMarker }?.theirs
        for marker in present[(newest + 1)...] {
            if match.missing.first?.isDeleteMarker == true {
                match.pairs.append((match.missing.removeFirst(), marker))
            } else {
                guard let below, try await hasExpired(below) else { return nil }
            }
        }
        return match
    }

    private func mayExpire(by configuration: LifecycleConfiguration?) -> Bool {
        configuration?.rules.contains { $0.isEnabled && $0.expiresVersions && key.bytes.starts(with: $0.filter.prefix) }
            ?? false
    }

    /// Whether a rule here is due to remove this version of the history, by the source's times.
    private func isDue(noncurrent index: Int) async throws -> Bool {
        let (version, replaced) = (history[index], history[index + 1].modifiedMilliseconds)
        let (now, newerCount) = (S3ServiceConfiguration.systemClock(), UInt64(history.count - index - 2))
        for rule in controls.rules?.rules ?? [] where rule.isEnabled {
            let deadline = rule.noncurrentDays.map { LifecycleDay.real.deadline($0, after: replaced) }
            guard deadline.map({ $0 <= now }) ?? (rule.newerNoncurrentVersions != nil),
                newerCount >= rule.newerNoncurrentVersions ?? 0
            else { continue }
            let tags = rule.filter.tags.isEmpty || version.isDeleteMarker ? [] : try await original(version).attributes().tags
            if rule.filter.matches(key: key.bytes, size: version.size, tags: tags) { return true }
        }
        return false
    }

    /// Whether the rules of both servers say that its time as the current version is over.
    private func hasExpired(_ version: SourceVersion) async throws -> Bool {
        let object = try await original(version)
        let tags = try object.attributes().tags
        return [controls.rules, controls.sourceRules].allSatisfy { rules in
            let deadline = rules?.expiration(
                key: key.bytes, size: object.size, tags: tags, modified: object.head.modifiedMilliseconds, day: .real)
            return (deadline?.milliseconds ?? .max) <= object.seenMilliseconds
        }
    }

    func isSame(_ theirs: SourceVersion, _ ours: SourceVersion) async throws -> Bool {
        guard theirs.isDeleteMarker == ours.isDeleteMarker, theirs.size == ours.size else { return false }
        if theirs.isDeleteMarker { return true }
        // With SSE-KMS on either side, the copy has another ETag.
        let trustsETag = theirs.etag == ours.etag && !run.options.comparesBytes
        if trustsETag {
            guard let sharedTimes = twins[ours.etag] else { return true }
            if theirs.modifiedMilliseconds == ours.modifiedMilliseconds, !sharedTimes.contains(ours.modifiedMilliseconds) {
                return true
            }
        }
        let original = try await original(theirs)
        let copy = try await SourceObject(destination.client, bucket: destination.bucket, listed: ours)
        if trustsETag {
            // Only what cannot change tells versions with the same content apart.
            let names = Set(original.headers.keys).union(copy.headers.keys).subtracting(["expires", "x-amz-tagging"])
            return names.allSatisfy { original.headers[$0] == copy.headers[$0] }
        }
        guard destination.metadata(of: original) == destination.metadata(of: copy), try await original.md5() == copy.md5()
        else { return false }
        if original.head.encryption != nil, copy.head.encryption == nil, !run.options.omitted.contains(.encryption) {
            run.log.remark(name, "it is encrypted at the source, but its existing copy is not")
        }
        return true
    }
}
