import BodyIdentity
import BodyReplication
import Engines
import MetadataState
import ReplicaCore

/// A body whose holders are no quorum any more when the operation that refers to it is applied: members have changed since it was
/// written.
extension ReplicatedEngine {
    private static let offerMilliseconds: UInt64 = 50

    /// Proposes the write again, as soon as a quorum of the members of now has the body. The slower nodes mostly have it by then.
    ///
    /// - Returns: `tooFewHolders` if there was no quorum until the deadline.
    func offerAgain(
        _ payload: MetadataOperation.Payload, referringTo body: StoredBody, _ level: WriteLevel, until deadline: ClockReading
    ) async -> Result<MetadataOutcome?, EngineError> {
        while case let left = deadline.milliseconds(since: BootClock.now), left > 0 {
            if let holders = await bodies.findHolders(of: body) {
                let result = await withCheckedContinuation { caller in
                    propose(payload, level, holders: holders, milliseconds: left) { caller.resume(returning: $0) }
                }
                guard result.isMissingHolders else { return result }
            }
            try? await Task.sleep(for: .milliseconds(Self.offerMilliseconds))
        }
        return .failure(.tooFewHolders)
    }
}

extension Result<MetadataOutcome?, EngineError> {
    /// The write was refused, and its body is still where it was.
    var isMissingHolders: Bool {
        if case .success(.change(.failure(.tooFewHolders))?) = self { true } else { false }
    }
}
