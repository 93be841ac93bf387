import Engines
package import MetadataState

/// What is asked of a `BackupExporter`.
package struct BackupRequest: Hashable, Sendable {
    /// Absolute; its directory exists, it ends with `.snap`, and there is no such file. For a stream, it is only a name.
    package var path: String
    /// The bodies above the inline size, too, except those in outside stores.
    package var withData: Bool
    /// Includes the bodies in outside stores, and leaves no claim. It implies `withData`.
    package var isSelfContained = false
    /// Leaves out the bodies that this full backup has. It implies `withData`, and `isSelfContained` if the base is.
    package var base: BackupBase?
    /// A value in the user metadata of the S3 upload that receives the backup.
    package var uploadMark: String?
    /// Objects whose bodies are missing or damaged are expected, so leaving them out is no `BackupFile.shortfall`.
    package var skipsLost = false
    /// Writes no file instead of an incomplete one.
    package var failsOnLoss = false
    /// Works while an outside store is down, but the file is usable only until the horizon passes it.
    package var skipsClaim = false
    /// Needs no room for a copy of the records, but the file then has whatever deleted content the store's files still hold.
    package var skipsCopy = false
    /// Bytes written in a second, at most.
    package var bytesPerSecond: UInt64 = 32 << 20
    /// What the file must leave free on its disk.
    package var spareByteCount: UInt64 = 0
    /// The engine's reserve. The temporary copy of the records leaves three times as much free.
    package var reservedByteCount: UInt64 = 256 << 20

    package init(path: String, withData: Bool) {
        self.path = path
        self.withData = withData
    }
}

/// How far a backup is, for operators.
package struct BackupProgress: Sendable {
    package enum State: Sendable {
        case running
        case done(id: String)
        case failed(BackupError)
    }

    /// Names this export from its start. It is random, so that no export after a restart has it again.
    package let exportID = String(UInt64.random(in: 1 << 63 ... .max), radix: 16)
    package var request: BackupRequest
    package let isStreamed: Bool
    package var state = State.running
    /// The last operation in it; nil: not known yet.
    package var index: UInt64?
    package var writtenByteCount: UInt64 = 0
    /// Of the whole file; 0: not known yet.
    package var fileByteCount: UInt64 = 0
    /// Stored bodies that the state names, and that a backup without data does not have.
    package var omittedBodyCount: UInt64 = 0
    /// It lacks objects that cannot be read, or a claim that was refused. Known before the first byte is written.
    package var isIncomplete = false
    /// What was left out, once the backup is done.
    package var lost: [LostObject] = []
    /// As in `BackupFile`, once the backup is done.
    package var shortfall: String?
    /// The stream broke off at a body that cannot be read, and the next backup will leave that out.
    package var isRepeatable = false
    /// As in `BackupReport`, once the backup is done.
    package var carriesMasterKey: Bool?
    /// The file's claim on outside bodies, once the backup is done.
    package var claim: String?

    package init(_ request: BackupRequest, isStreamed: Bool) { (self.request, self.isStreamed) = (request, isStreamed) }
}

extension ByteRateLimiter {
    /// A backup does not make up for lost time, so that a slow disk is not hurried afterwards.
    convenience init(_ request: BackupRequest) { self.init(bytesPerSecond: max(1, request.bytesPerSecond), catchesUp: false) }

    /// For a pass that comes before the first byte of the file, and adds a quarter to the time.
    convenience init(preparing request: BackupRequest) {
        self.init(bytesPerSecond: 4 * min(max(1, request.bytesPerSecond), .max / 4), catchesUp: false)
    }

    func spendOrStop(_ byteCount: Int) async throws(BackupError) {
        do { try await spend(byteCount) } catch { throw .stopped }
    }
}
