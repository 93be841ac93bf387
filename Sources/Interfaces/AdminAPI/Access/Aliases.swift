import AdminDocuments
import Crypto
import TextFormats

/// Stands in for the names of buckets, accounts, stores, mirrors and webhooks on the pages that need no credentials.
///
/// A name has the same alias on every node and after a restart, so queries that combine series keep their results. Without the
/// key, nobody can compute an alias to test a guess.
struct Aliases: Sendable {
    /// In the place of a free text, which may name anything.
    static let hiddenText = "the details are hidden from callers without credentials"

    private static let namingLabels: Set<String> = ["account", "bucket", "mirror", "name", "store", "target", "tenant", "user"]
    private static let keyOfProcess = SymmetricKey(size: .bits256)

    private let key: SymmetricKey

    /// - Parameter secret: nil: the nodes have none in common.
    init(secret: String?) {
        key =
            secret.map {
                HKDF<SHA256>.deriveKey(
                    inputKeyMaterial: SymmetricKey(data: Array($0.utf8)), info: Array("rustfs-metadata/aliases/1".utf8),
                    outputByteCount: 32)
            } ?? Self.keyOfProcess
    }

    func alias(_ name: String) -> String {
        let code = Array(HMAC<SHA256>.authenticationCode(for: Array(name.utf8), using: key))
        return "hidden-" + String(decoding: Hexadecimal.encode(code.prefix(6)), as: UTF8.self)
    }

    func shown(label: String, value: String) -> String {
        if Self.namingLabels.contains(label) { return alias(value) }
        // As in `outside-probe/STORE` and `store_ca/STORE`.
        guard label == "worker" || label == "certificate", let slash = value.firstIndex(of: "/") else { return value }
        return String(value[...slash]) + alias(String(value[slash...].dropFirst()))
    }

    func shown(_ full: ClusterStatusDocument) -> ClusterStatusDocument {
        var status = full
        status.store?.damage = hidden(full.store?.damage)
        for (index, quota) in (full.quotasNearLimit ?? []).enumerated() {
            status.quotasNearLimit?[index].name = alias(quota.name)
        }
        for (index, use) in (full.accountsNearLimit ?? []).enumerated() {
            status.accountsNearLimit?[index].account = alias(use.account)
        }
        for (index, mirror) in (full.mirrors ?? []).enumerated() { status.mirrors?[index].name = alias(mirror.name) }
        status.certificates = full.certificates?.map { shown($0) }
        status.outside = full.outside.map { shown($0) }
        status.snapshotExport = full.snapshotExport.map { shown($0) }
        status.restore = full.restore.map { shown($0) }
        if status != full { status.namesHidden = true }
        return status
    }

    private func shown(_ full: CertificateDocument) -> CertificateDocument {
        var certificate = full
        certificate.name = shown(label: "certificate", value: full.name)
        // As in `stores[STORE].ca_file`.
        if let open = full.setting.firstIndex(of: "["), let close = full.setting.lastIndex(of: "]") {
            certificate.setting = "\(full.setting[...open])…\(full.setting[close...])"
        }
        if certificate != full { certificate.reloadError = hidden(full.reloadError) }
        return certificate
    }

    private func shown(_ full: OutsideDocument) -> OutsideDocument {
        var outside = full
        if full.defaultPlace != PlaceDocument.local { outside.defaultPlace = alias(full.defaultPlace) }
        outside.moves.buckets = full.moves.buckets.map { alias($0) }.sorted()
        outside.moves.problem = hidden(full.moves.problem)
        for (index, original) in full.stores.enumerated() {
            var store = original
            store.name = alias(original.name)
            store.storageClass = nil
            store.problem = hidden(original.problem)
            store.warnings = original.warnings?.map { _ in Self.hiddenText }
            store.collectorProblem = hidden(original.collectorProblem)
            store.collectorWaiting = hidden(original.collectorWaiting)
            store.scrub?.store = alias(original.name)
            outside.stores[index] = store
        }
        return outside
    }

    /// The reports of backups and restores name much, so only their figures are copied.
    private func shown(_ full: SnapshotExportDocument) -> SnapshotExportDocument {
        var export = SnapshotExportDocument(
            path: full.path, withData: full.withData, state: full.state, index: full.index, bytesDone: full.bytesDone,
            bytesTotal: full.bytesTotal, id: full.id, error: hidden(full.error))
        (export.claim, export.bodiesOmitted, export.lostCount) = (full.claim, full.bodiesOmitted, full.lostCount)
        export.repeatable = full.repeatable
        return export
    }

    private func shown(_ full: RestoreDocument) -> RestoreDocument {
        var restore = RestoreDocument(
            path: full.path, state: full.state, phase: full.phase, id: full.id, bytesDone: full.bytesDone,
            bytesTotal: full.bytesTotal, entry: full.entry, errorCode: full.errorCode, error: hidden(full.error))
        (restore.lifecyclePaused, restore.bodiesRescued) = (full.lifecyclePaused, full.bodiesRescued)
        (restore.lostCount, restore.lossClaim) = (full.lostCount, full.lossClaim)
        (restore.lockedKeys, restore.revokedCount) = (full.lockedKeys, full.revokedCount)
        restore.unmarkedStores = full.unmarkedStores?.map { alias($0) }
        return restore
    }

    private func hidden(_ text: String?) -> String? { text == nil ? nil : Self.hiddenText }
}
