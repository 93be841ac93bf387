import AdminDocuments

extension OutsideDocument {
    var lines: [String] {
        guard !stores.isEmpty else { return ["No outside store is configured. See docs/reference/outside-store.md."] }
        var table = TextTable([
            ("OUTSIDE STORE", .left), ("CLASS", .left), ("HEALTH", .left), ("IN USE", .left), ("BODIES", .right),
            ("SIZE", .right), ("UPLOADING", .right), ("TO DELETE", .right), ("LATENCY", .right),
        ])
        var notes: [String] = []
        for store in stores {
            table.add([
                store.name, store.storageClass ?? "–", store.health.rawValue.replacing("_", with: " "),
                store.needed ? "yes" : "no", "\(store.live.copies)", Amount.bytes(store.live.bytes), "\(store.reserved.copies)",
                Amount.bytes(store.released.bytes), store.latencyMicroseconds.map { "\(Double($0 / 100) / 10) ms" } ?? "–",
            ])
            if let problem = store.problem { notes.append("Problem with \(store.name): \(problem)") }
            for warning in store.warnings ?? [] { notes.append("Warning about \(store.name): \(warning)") }
            if let problem = store.collectorProblem { notes.append("Deletion in \(store.name) is held up: \(problem)") }
            if let reason = store.collectorWaiting { notes.append("Deletion in \(store.name) is waiting: \(reason)") }
            if store.claimed.copies > 0 {
                notes.append("Claims keep \(Amount.bytes(store.claimed.bytes)) of deleted bodies in \(store.name).")
            }
            if store.corruptReads > 0 {
                notes.append("\(Amount.count(store.corruptReads, "read")) of \(store.name) found a missing or damaged segment.")
            }
            if let scrub = store.scrub { notes.append(scrub.line) }
        }
        notes += ["Health and latency are as seen by this node.", "Default place: \(defaultPlace)", "Cache: \(cache.text)"]
        notes += moves.lines
        if !inCharge { notes.append("The leader moves, deletes and scrubs bodies. Ask it for problems with that work.") }
        return table.lines + [""] + notes
    }
}

extension OutsideDocument.Cache {
    fileprivate var text: String {
        guard capacityBytes > 0 else { return "off" }
        let size = "\(Amount.bytes(bytes)) of \(Amount.bytes(capacityBytes))"
        let reads = hits + misses
        return reads == 0 ? size : "\(size), \(100 * hits / reads)% hits"
    }
}

extension MovesDocument {
    var lines: [String] {
        var lines = [isDone ? "Moves: none" : "Moves: \(pending) pending (\(Amount.bytes(pendingBytes)))"]
        if !buckets.isEmpty { lines[0] += ", with more to come from \(buckets.joined(separator: ", "))" }
        if let problem { lines.append("Moves are being retried: \(problem)") }
        return lines
    }
}

extension ScrubDocument {
    fileprivate var line: String {
        "Scrub of \(store) at \(finished): \(missing) missing, \(damaged) damaged and \(stray) stray segments"
    }

    var lines: [String] {
        guard !findings.isEmpty else { return [line] }
        var table = TextTable([("FINDING", .left), ("OBJECT OR CLAIM", .left), ("SEGMENT", .left)])
        for finding in findings { table.add([finding.kind, finding.object ?? finding.claim ?? "–", finding.key]) }
        return table.lines + ["", line, "See docs/troubleshooting/outside-store.md#segments-are-missing-or-damaged"]
    }
}
