package import AdminDocuments
import Authorization
import Backup
import Engines
import FileAccess
package import MetadataState
import NIOHTTP1
import Replication
import ServerSettings

/// Starts backups and restores, and reports their progress.
struct SnapshotRequests: SnapshotAdministration {
    let node: AdministeredNode

    var export: SnapshotExportDocument? { node.exporter.latest.map { SnapshotExportDocument($0) } }

    func detailedExport(_ id: String?, lostFrom start: Int) -> SnapshotExportDocument? {
        let progress = if let id { node.exporter.progress(of: id) } else { node.exporter.latest }
        guard let progress else { return nil }
        var document = SnapshotExportDocument(progress)
        if document.lostCount != nil {
            document.lost = progress.lost.dropFirst(start).prefix(LostObjectDocument.pageCountMax).map {
                LostObjectDocument($0)
            }
        }
        return document
    }

    func begin(_ request: SnapshotFileRequest) async throws(AdminError) -> SnapshotExportDocument {
        guard let progress = node.exporter.progress(of: try await start(request).id) else {
            throw AdminError(.internalServerError, "Failed", "The snapshot was not started.")
        }
        return SnapshotExportDocument(progress)
    }

    /// - Parameter base: an encoded `BackupBase`; empty for a full snapshot.
    func start(
        _ request: SnapshotFileRequest, base: [UInt8] = [], uploadMark: String? = nil, sink: BackupSink? = nil
    ) async throws(AdminError) -> BackupExporter.Export {
        let (settings, withData) = (node.configuration, request.withData ?? true)
        var backup: BackupRequest =
            request.path.map { BackupRequest(path: $0, withData: withData) }
            ?? BackupRequest.inDataDirectory(
                settings.dataDirectory, reservedByteCount: settings.storage.reservedBytes, withData: withData)
        (backup.skipsLost, backup.failsOnLoss) = (request.skipLost == true, request.skipLost == false)
        backup.reservedByteCount = UInt64(settings.storage.reservedBytes)
        backup.skipsClaim = request.withoutClaim ?? false
        backup.skipsCopy = request.withoutCopy ?? false
        backup.isSelfContained = request.selfContained ?? false
        backup.uploadMark = uploadMark
        // If the cluster has just accepted that upload, it has a leader, and this node can catch up to see it.
        if uploadMark != nil, request.consistency == .eventual { try? await node.administrator.awaitStateForBackup() }
        if let rate = request.rateMib { backup.bytesPerSecond = rate << 20 }
        try await node.administering { () async throws(AdministrationError) in
            try await node.administrator.awaitStateForBackup(mayLag: request.consistency == .eventual)
        }
        // A download counts only when its client confirms it, and a file in the data directory would be lost with the node.
        let counts = sink == nil && request.path != nil && request.consistency != .eventual
        let record: BackupExporter.Recorder = { [administrator = node.administrator] file in
            if counts, let good = LastBackup(file) { try await administrator.noteBackup(good) }
        }
        do throws(BackupError) {
            if !base.isEmpty { backup.base = try BackupBase(decoding: base) }
            return try await node.exporter.start(backup, sink: sink, record: record)
        } catch { throw AdminError(error) }
    }

    var restore: RestoreDocument? { node.restorer.progress.map { RestoreDocument($0) } }

    func detailedRestore(lostFrom start: Int) -> RestoreDocument? {
        guard let progress = node.restorer.progress else { return nil }
        var document = RestoreDocument(progress)
        if case .failed(let error) = progress.state, case .locked = error {
            document.error = error.description(writingVersionsAs: { $0.text })
        }
        if let count = document.lostCount {
            let (lost, keyless) = (progress.lost, progress.findings.keyless)
            document.lost = (0..<count).dropFirst(start).prefix(LostObjectDocument.pageCountMax).map {
                $0 < lost.count ? LostObjectDocument(lost[$0]) : LostObjectDocument(keyless: keyless[$0 - lost.count])
            }
        }
        return document
    }

    func begin(_ request: RestoreRequest) async throws(AdminError) -> RestoreDocument {
        try start(request) {}
    }

    /// - Parameter cleanUp: runs when a restore that was started has ended.
    func start(
        _ request: RestoreRequest, cleanUp: @escaping @Sendable () async -> Void
    ) throws(AdminError) -> RestoreDocument {
        for case let path? in [request.path, request.base] where !path.hasPrefix("/") {
            throw AdminError(.badRequest, "InvalidPath", "The snapshot path '\(path)' is invalid: it must be an absolute path.")
        }
        do throws(RestoreError) {
            let task = try node.restorer.start(request.path, base: request.base, skipsLost: request.skipLost ?? false)
            Task {
                _ = await task.value
                await cleanUp()
            }
        } catch {
            let status: HTTPResponseStatus = if case .busy = error { .conflict } else { .serviceUnavailable }
            throw AdminError(status, error.code, "\(error)")
        }
        guard let restore else { throw AdminError(.internalServerError, "Failed", "The restore was not started.") }
        return restore
    }
}

extension AdminError {
    init(_ error: BackupError) {
        let (status, code) = Self.status(of: error)
        self.init(status, code, "\(error)")
    }

    private static func status(of error: BackupError) -> (HTTPResponseStatus, String) {
        switch error {
        case .badPath: (.badRequest, "InvalidPath")
        case .wrongBase: (.badRequest, "InvalidFile")
        case .exists: (.conflict, "Exists")
        case .busy: (.conflict, "Busy")
        case .stopped: (.serviceUnavailable, "Stopping")
        case .cluster: (.serviceUnavailable, "Unavailable")
        case .spaceMissing, .reserveNeeded: (.insufficientStorage, "NoSpace")
        case .foreign, .unknownVersion, .newerState, .unknownSchema, .cutShort, .damaged, .body, .state, .withoutBodies,
            .notEmpty, .outsideStore, .collected, .absent, .tooManyLost, .keyless,
            .interrupted, .nowhereToUnpack, .inUse, .bodyStore, .fileSystem, .store, .transfer:
            (.internalServerError, "Failed")
        }
    }
}

extension SnapshotExportDocument {
    init(_ progress: BackupProgress) {
        var (state, done, id, failure): (State, UInt64, String?, String?) = (.running, progress.writtenByteCount, nil, nil)
        switch progress.state {
        case .running: break
        case .done(let name): (state, done, id) = (.done, progress.fileByteCount, name)
        case .failed(let error): (state, failure) = (.failed, "\(error)")
        }
        // A program that checks only the state must not take an incomplete file for a good one.
        if let shortfall = progress.shortfall { (state, failure) = (.failed, shortfall) }
        self.init(
            path: progress.request.path, withData: progress.request.withData, state: state, index: progress.index,
            bytesDone: done, bytesTotal: progress.fileByteCount, id: id, error: failure)
        exportId = progress.exportID
        if progress.omittedBodyCount > 0 { bodiesOmitted = progress.omittedBodyCount }
        (claim, carriesMasterKey) = (progress.claim, progress.carriesMasterKey)
        if progress.isRepeatable { repeatable = true }
        if !progress.lost.isEmpty { lostCount = progress.lost.count }
    }
}

extension LostObjectDocument {
    package init(keyless object: LostObject) {
        self.init(object)
        (keyMissing, partNumber) = (true, nil)
    }

    package init(_ lost: LostObject) {
        self.init(bucket: lost.bucket, key: "\(lost.key)", size: lost.size)
        switch lost.kind {
        case .version(let id): versionId = id.text
        case .part(let upload, let number): (uploadId, partNumber) = (upload.text, number)
        }
    }
}

extension RestoreDocument {
    init(_ progress: RestoreProgress) {
        var (state, phase, entry, failure): (State, String?, UInt64?, RestoreError?) = (.running, nil, nil, nil)
        switch progress.state {
        case .running(let current): phase = current.rawValue
        case .done(let index): (state, entry) = (.done, index)
        case .failed(let error): (state, failure) = (.failed, error)
        }
        let answer = failure?.answer(about: [progress.path, progress.base])
        self.init(
            path: progress.path, state: state, phase: phase, id: progress.id, bytesDone: progress.doneByteCount,
            bytesTotal: progress.byteCount, entry: entry, errorCode: answer?.code, error: answer?.message)
        if progress.hasPausedLifecycle { lifecyclePaused = true }
        if progress.findings.rescuedCount > 0 { bodiesRescued = progress.findings.rescuedCount }
        if !progress.findings.unmarkedStores.isEmpty { unmarkedStores = progress.findings.unmarkedStores }
        if progress.findings.lockedKeyCount > 0 { lockedKeys = progress.findings.lockedKeyCount }
        if !progress.findings.storeNotices.isEmpty { storeNotices = progress.findings.storeNotices }
        lossClaim = progress.findings.lossClaim
        let count = progress.lost.count + progress.findings.keyless.count
        if count > 0 { lostCount = count }
    }
}

extension RestoreError {
    /// For readers of the status. No snapshot, no file and no permission are one answer: else a caller could try out which files this machine
    /// has. The log tells them apart.
    fileprivate func answer(about paths: [String?]) -> (code: String, message: String) {
        let unreadable: String? =
            switch self {
            case .file(.foreign(let path, _)): path
            case .file(.fileSystem(let error)) where paths.contains(error.path): error.path
            default: nil
            }
        guard let path = unreadable else { return (code, "\(self)") }
        return ("InvalidFile", "There is no snapshot file at \(path) that this node can read. See its log for details.")
    }

    /// What docs/admin-api.yaml calls it.
    fileprivate var code: String {
        switch self {
        case .file(.spaceMissing), .noRoom: "NoSpace"
        case .file(.outsideStore): "OutsideStore"
        case .file(.absent(_, _, _, isCollected: true)): "BodiesCollected"
        case .file(.absent), .file(.tooManyLost): "BodiesMissing"
        case .file(.keyless): "KeysMissing"
        case .file(let error): error.isOfFile ? "InvalidFile" : "Failed"
        case .busy: "Busy"
        case .version: "ClusterVersion"
        case .locked: "ObjectLocked"
        case .refused(let error): error.code == .objectLocked ? "ObjectLocked" : "Refused"
        case .unknown: AdminErrorDocument.unknownOutcome
        case .stopped: "Stopping"
        }
    }
}
