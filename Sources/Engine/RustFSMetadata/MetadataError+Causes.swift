import Backup
import Engines
import FileAccess
import MetadataState
import PeerTransport
import Raft
import ReplicaCore
import Replication

// What the modules below report, in the library's words.

extension MetadataError {
    init(_ error: EngineError, stepIndex: Int? = nil) {
        let code: Code =
            switch error.code {
            case .noSuchBucket: .noSuchBucket
            case .bucketAlreadyExists, .bucketAlreadyOwnedByYou: .bucketExists
            case .bucketNotEmpty: .bucketNotEmpty
            case .noSuchKey: .noSuchKey
            case .noSuchVersion, .deleteMarker: .noSuchVersion
            case .preconditionFailed, .repeatedRequest: .preconditionFailed
            case .noSuchLease: .noSuchLease
            case .objectLocked, .invalidBucketState: .objectLocked
            case .quotaExceeded: .quotaExceeded
            case .changesExpired: .changesExpired
            case .historyChanged: .historyChanged
            case .keyTooLong, .limitExceeded: .limitExceeded
            case .corruption: .corruption
            case .ioError: .ioError
            case .noSpace: .noSpace
            case .unknownOutcome, .unknownTimeout: .outcomeUnknown
            case .staleRead: .staleRead
            case .timeout: .timeout
            case .unavailable, .outsideStore, .outsideStoreFull: .unavailable
            // The library's calls name neither rights, nor uploads in parts, nor moments of the past.
            case .accessDenied, .accessChanged, .noSuchUpload, .invalidPart, .invalidPartOrder, .entityTooSmall,
                .checksumMismatch, .idempotencyMismatch, .pastUnknown, .rolledBack, .notImplemented, .invalidArgument,
                .invalidKey, .lockNotEnabled:
                .invalidArgument
            }
        let isRevision = error.detail == EngineError.revisionCondition
        self.init(code, isRevision ? "the object does not have that revision" : error.detail, stepIndex: stepIndex)
        currentRevision = error.revision
    }

    init(_ error: AdministrationError) {
        switch error {
        case .engine(let cause), .stateUnconfirmed(let cause): self.init(cause)
        case .noSuchStore(let name, _): self.init(.invalidArgument, "the configuration has no outside store '\(name)'")
        case .storeFailedCheck(let name, let step):
            self.init(.unavailable, "the outside store \(name) fails its check: \(step.name): \(step.detail)")
        case .malformedLineage: self.init(.invalidArgument, "a lineage is 32 hexadecimal digits")
        case .noState: self.init(.unavailable, "this node has not received its cluster's metadata yet")
        // No call of the library leads to these.
        case .moveToSamePlace, .noSuchLease, .censusRunning, .clockDiffers, .futureMoment:
            self.init(.invalidArgument, "\(error)")
        }
    }

    /// Of an engine that was not opened.
    init(opening error: any Error) {
        switch error {
        case let error as MetadataError: self = error
        case let error as EngineError: self.init(error)
        case EngineOpeningError.belongsToCluster(let directory, let node):
            self.init(
                .invalidConfiguration,
                "\(directory) belongs to node \(node) of a cluster: open it as a ReplicatedMetadataEngine (otherwise it would miss what the other nodes have written since)"
            )
        case let error as JoinFailure: self.init(error.isPassing ? .timeout : .membershipRefused, "\(error)")
        case RaftNodeError.promotion(let reason): self.init(.membershipRefused, reason)
        case is CancellationError: self.init(.timeout, "the task was cancelled")
        case EngineOpeningError.lacksStores: self.init(.invalidConfiguration, "\(error)")
        case let error as DirectoryRefusal:
            self.init(error.problem == .damagedMark ? .corruption : .invalidConfiguration, "\(error)")
        case DataDirectoryLockError.inUse, RaftNodeError.transport(.addressInUse): self.init(.inUse, "\(error)")
        case let error as BackupError: self.init(error)
        case RaftNodeError.joinsWithData(let directory):
            self.init(.invalidConfiguration, "\(directory) holds data of a single node: joining requires an empty directory")
        case let error as PeerTransportError:
            // A file or a secret that cannot be used.
            self.init(.invalidConfiguration, "cluster.security: \(error)")
        case RaftNodeError.state, RaftNodeError.log, RaftNodeError.start, RaftNodeError.damagedState:
            self.init(.corruption, "\(error)")
        default: self.init(.ioError, "\(error)")
        }
    }

    init(_ error: BackupError) {
        let code: Code =
            switch error {
            case .foreign, .unknownVersion, .newerState, .unknownSchema, .cutShort, .damaged, .withoutBodies, .collected,
                .absent, .tooManyLost, .keyless, .wrongBase:
                .unusableSnapshot
            case .badPath, .exists, .notEmpty: .invalidArgument
            case .busy: .busy
            case .inUse: .inUse
            case .spaceMissing, .reserveNeeded: .noSpace
            case .stopped, .outsideStore, .cluster: .unavailable
            case .interrupted, .body, .state: .corruption
            case .bodyStore, .fileSystem, .store, .nowhereToUnpack, .transfer: .ioError
            }
        self.init(code, "\(error)")
    }

    init(_ error: RestoreError) {
        switch error {
        case .file(let error): self.init(error)
        case .busy: self.init(.busy, "\(error)")
        case .version, .stopped: self.init(.unavailable, "\(error)")
        case .locked: self.init(.objectLocked, error.description(writingVersionsAs: { "\(VersionID($0))" }))
        case .noRoom: self.init(.noSpace, "\(error)")
        case .refused(let refusal): self.init(MetadataError(refusal).code, "\(error)")
        case .unknown: self.init(.outcomeUnknown, "\(error)")
        }
    }

    init(_ doubt: CommandDoubt) {
        let reason =
            switch doubt {
            case .leadershipLost: "the leader has changed"
            case .timedOut: "the call timed out"
            case .stopped(let reason): "this node has stopped: \(reason)"
            }
        self.init(.outcomeUnknown, "\(reason); the command may still complete, and repeating the call resumes it")
    }

    init(_ refusal: CommandRefusal) {
        switch refusal {
        case .notLeader, .change(.proposal(.notLeader)), .change(.proposal(.removed)), .transfer(.notLeader):
            self.init(.timeout, "no leader accepted the command")
        case .busy, .change(.underWay), .change(.proposal):
            self.init(.busy, "another membership change or a snapshot is in progress")
        case .notMember(let node), .transfer(.notVoter(let node)):
            self.init(.noSuchNode, "node \(node) is not a member of the cluster, or is not a voter")
        case .alreadyVoter(let node): self.init(.membershipRefused, "node \(node) is already a member")
        case .identityTaken(let node, _):
            self.init(.membershipRefused, "the id \(node) is permanently bound to another directory: choose an unused id")
        case .notEmpty(let node), .outdated(let node):
            self.init(
                .membershipRefused,
                "node \(node) has its own or outdated data: it must join with an empty directory")
        case .unreachable(let node), .transfer(.inactive(let node)):
            self.init(.membershipRefused, "node \(node) does not respond at its address")
        case .unsupportedVersion(let node, _):
            self.init(.membershipRefused, "node \(node) runs an older release than the cluster")
        case .didNotCatchUp(let node, _):
            self.init(.membershipRefused, "node \(node) was too slow to catch up, and was not added")
        case .bodiesLacking:
            self.init(
                .membershipRefused,
                "without this node, no majority would hold all large bodies: wait until the other nodes have copied them")
        case .change(.losesQuorum(let active, let needed)):
            self.init(.membershipRefused, "only \(active) of the remaining nodes are alive, but \(needed) are required")
        case .change(let refusal): self.init(.membershipRefused, refusal.description)
        case .notTakenOver: self.init(.timeout, "the node did not take over in time")
        case .snapshotFailed(let reason): self.init(.ioError, reason)
        case .tooManyMembers: self.init(.limitExceeded, "the cluster has the maximum number of members")
        case .invalidAddress: self.init(.invalidArgument, "the address is empty, or longer than 255 bytes")
        case .stopped(let reason): self.init(.unavailable, "this node has stopped: \(reason)")
        case .topology(let refusal):
            let code: Code =
                switch refusal.kind {
                case .invalid, .notFound: .invalidArgument
                case .conflict, .denied: .membershipRefused
                case .notUpgraded: .unavailable
                }
            self.init(code, refusal.description)
        case .other(let reason): self.init(.membershipRefused, reason)
        }
    }
}

/// Has an engine do something, and says its errors in the library's words.
func answering<Value>(_ body: () async throws(EngineError) -> Value) async throws(MetadataError) -> Value {
    do throws(EngineError) { return try await body() } catch { throw MetadataError(error) }
}

/// Does the same for a command of the `Administrator`.
func administering<Value>(_ body: () async throws(AdministrationError) -> Value) async throws(MetadataError) -> Value {
    do throws(AdministrationError) { return try await body() } catch { throw MetadataError(error) }
}
