/// The reason why a call failed.
///
/// A call that fails has changed nothing, unless ``isOutcomeUnknown`` is true or it has written an incomplete snapshot.
///
/// ```swift
/// do {
///     try await engine.putObject("job-17", in: "jobs", .bytes([]), if: .absent)
/// } catch {
///     guard error.code == .preconditionFailed else { throw error }
///     // The job already exists.
/// }
/// ```
///
/// The example checks the code inside the `catch` block, because the Swift 6.3 compiler crashes on some `catch` clauses that
/// use `where` after a call with typed throws.
public struct MetadataError: Error, Sendable, Hashable, CustomStringConvertible {
    /// The kind of error, for programs to check. Later releases may add codes.
    public struct Code: Sendable, Hashable, CustomStringConvertible {
        /// The name of the code, which is stable across releases.
        public let description: String

        private init(_ description: String) { self.description = description }

        // What is there, and what is not.

        public static let noSuchBucket = Code("noSuchBucket")
        public static let bucketExists = Code("bucketExists")
        /// The bucket still contains a version or a delete marker.
        public static let bucketNotEmpty = Code("bucketNotEmpty")
        /// The object does not exist, or a delete marker hides it.
        public static let noSuchKey = Code("noSuchKey")
        /// The version does not exist, or is a delete marker.
        public static let noSuchVersion = Code("noSuchVersion")
        /// The object does not meet a ``WriteCondition``, or does not have the required revision.
        public static let preconditionFailed = Code("preconditionFailed")
        /// A retention or a legal hold protects the version, or object lock keeps the bucket's versioning from being suspended.
        public static let objectLocked = Code("objectLocked")
        /// The write would exceed the quota of the bucket or of its owner, or the owner has too many leases.
        public static let quotaExceeded = Code("quotaExceeded")
        /// The object is encrypted, or its bucket encrypts new objects. Only the server has the keys, so use S3 or gRPC.
        public static let encrypted = Code("encrypted")

        // What was asked.

        public static let invalidArgument = Code("invalidArgument")
        /// A string, a body or a list exceeds its size limit.
        public static let limitExceeded = Code("limitExceeded")
        public static let invalidConfiguration = Code("invalidConfiguration")

        // Changes.

        /// The changes after this position have expired. List the objects again, and watch from a new position.
        public static let changesExpired = Code("changesExpired")
        /// A snapshot was restored after this position. List the objects again, and watch from a new position.
        public static let historyChanged = Code("historyChanged")

        // Leases and locks.

        /// The lease has ended, never existed, or belongs to another account.
        public static let noSuchLease = Code("noSuchLease")
        /// The lease of ``MetadataEngine/withLease(timeToLive:_:)`` has ended, or could not be renewed in time.
        public static let leaseLost = Code("leaseLost")
        /// The caller's entry in a ``Lock`` or an ``Election`` was deleted or changed, usually because its lease ended.
        public static let lockLost = Code("lockLost")

        // The moment: the same call may succeed later.

        /// A quorum did not respond in time, or there is no leader yet.
        public static let timeout = Code("timeout")
        /// This node's state is older than the read allows.
        public static let staleRead = Code("staleRead")
        /// The engine is closed or has failed, an outside store cannot be used, or a cluster member runs a release that is too
        /// old for the call.
        public static let unavailable = Code("unavailable")
        /// Another operation of the same kind is in progress.
        public static let busy = Code("busy")
        /// The write may have taken effect, or may still do so.
        public static let outcomeUnknown = Code("outcomeUnknown")

        // The machine.

        /// The disk is full or nearly full. See ``EngineConfiguration/reservedByteCount``.
        public static let noSpace = Code("noSpace")
        /// The stored data is damaged, or a restore into the directory was interrupted.
        public static let corruption = Code("corruption")
        public static let ioError = Code("ioError")
        /// Another engine is using the directory, or the port is already in use.
        public static let inUse = Code("inUse")

        // Members.

        public static let noSuchNode = Code("noSuchNode")
        /// The cluster rejected the membership change. The message gives the reason.
        public static let membershipRefused = Code("membershipRefused")

        // Snapshots.

        /// The file is not a snapshot, is damaged, or lacks required data.
        public static let unusableSnapshot = Code("unusableSnapshot")
    }

    public var code: Code
    /// Describes the problem for a person, often with a remedy. It never contains an object's key or content.
    public var message: String
    /// For a rejected transaction, the zero-based index of the step that failed.
    public var stepIndex: Int?
    /// After a failed condition, the object's ``Object/revision``, or 0 if it does not exist.
    public var currentRevision: UInt64?
    /// If not empty, a snapshot was written all the same, and has everything but these objects, which cannot be read.
    public var skippedObjects: [Snapshot.SkippedObject] = []

    /// Whether the write may have taken effect. If so, read the object to find out, or retry with a condition.
    public var isOutcomeUnknown: Bool { code == .outcomeUnknown }

    public var description: String { message.isEmpty ? "\(code)" : "\(code): \(message)" }

    init(_ code: Code, _ message: String, stepIndex: Int? = nil) {
        self.code = code
        self.message = message
        self.stepIndex = stepIndex
    }
}
