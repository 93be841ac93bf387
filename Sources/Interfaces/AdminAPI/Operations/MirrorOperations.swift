import AdminDocuments
import Engines
import MetadataState
import Mirroring
import NIOHTTP1
import TextFormats

extension AdminRoute {
    static let listMirrors = AdminRoute(.GET, "/mirrors", action: "list-mirrors", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(MirrorListDocument(mirrors: try await call.node.currentMirrors()))
    }

    static let compareMirror = AdminRoute(
        .POST, "/mirrors/{id}/compare", action: "compare-mirror", audit: .withCredentials, hasBody: true
    ) { call throws(AdminError) in
        let token = try RequestFields(call.body, known: ["after"]).textIfAny("after") ?? ""
        guard let after = Base64.decode(Array(token.utf8)), token.isEmpty || (try? ObjectKey(after)) != nil else {
            throw .malformed("The field 'after' must be the 'next' of an earlier response.")
        }
        let node = try call.node
        guard let mirror = node.mirrors.first(where: { $0.settings.name == call.pathID }) else {
            let names = node.mirrors.isEmpty ? "none" : node.mirrors.map(\.settings.name).joined(separator: ", ")
            throw AdminError(
                .notFound, "NoSuchMirror",
                "This node's configuration has no mirror '\(call.pathID.prefix(64))'; it has \(names).")
        }
        do { return AdminJSON.encode(try await node.compare(mirror, after: after)) } catch {
            throw AdminError(.conflict, MirrorComparisonDocument.failureCode, "The two sides cannot be compared: \(error)")
        }
    }
}

extension AdministeredNode {
    /// A comparison waits so long for the mirror to copy what is on its way.
    private static let catchUpPatience = Duration.seconds(10)
    /// By then the leader has read a change from its feed, and counts it in the lag.
    private static let catchUpPause = Duration.milliseconds(500)

    /// In a busy bucket some keys are always on their way. A difference therefore counts only if it is still there after the mirror
    /// has caught up, and the key has not been written meanwhile.
    fileprivate func compare(_ mirror: Mirroring.Mirror, after: [UInt8]) async throws -> MirrorComparisonDocument {
        let stretch = try await mirror.compare(after: after)
        var page = MirrorComparisonDocument()
        (page.compared, page.next) = (stretch.keyCount, stretch.next.map { Base64.encode($0.bytes) })
        var differences = stretch.differences
        var doubtful: [ObjectKey: UInt64] = [:]
        for difference in differences where difference.kind != .extra && difference.reason == nil {
            doubtful[difference.key] = try await revision(of: difference.key, in: mirror)
        }
        if let last = doubtful.keys.max() {
            page.settled = try await catchesUp(mirror)
            var start: [UInt8]? = page.settled ? after : nil
            if page.settled { differences.removeAll { doubtful[$0.key] != nil } }
            while let from = start, from.lexicographicallyPrecedes(last.bytes) {
                let again = try await mirror.compare(after: from)
                for difference in again.differences {
                    guard let seen = doubtful.removeValue(forKey: difference.key) else { continue }
                    let isUnchanged = try await revision(of: difference.key, in: mirror) == seen
                    if isUnchanged { differences.append(difference) } else { page.changing += 1 }
                }
                start = again.next?.bytes
            }
        }
        page.differences = differences.sorted { $0.key < $1.key }.map {
            MirrorComparisonDocument.Difference(key: $0.key.description, kind: $0.kind.rawValue, reason: $0.reason)
        }
        return page
    }

    /// Of the key's newest version; 0 if it has none.
    private func revision(of key: ObjectKey, in mirror: Mirroring.Mirror) async throws(EngineError) -> UInt64 {
        var request = ListObjectVersions(
            bucket: BucketReference(name: mirror.settings.bucket, requiredOwner: nil), prefix: key.bytes, maxKeys: 1,
            read: .eventual)
        request.endBefore = key.bytes + [0]
        return try await engine.listObjectVersions(request).versions.first?.revision ?? 0
    }

    /// Waits until the mirror has copied the changes so far. False: it will not do so soon.
    private func catchesUp(_ mirror: Mirroring.Mirror) async throws -> Bool {
        let start = ContinuousClock.now
        while true {
            let waited = start.duration(to: .now)
            guard let figures = await currentMirrors().first(where: { $0.name == mirror.settings.name }),
                let lag = figures.lagMs.map({ Duration.milliseconds($0) })
            else { return false }
            if figures.state == .failing || max(lag, waited) > Self.catchUpPatience { return false }
            if waited >= Self.catchUpPause, lag < waited { return true }
            try await Task.sleep(for: Self.catchUpPause)
        }
    }
}
