import SharedOperations
import TextFormats

extension S3Limits {
    /// Whether a request that was signed at that time is fresh enough.
    ///
    /// In a cluster `now` is the majority's time. A client on a machine whose clock is wrong, or one that has set its clock by this node's
    /// `Date` header, is served too: the time of its signature decides nothing else.
    func allowsSigningTime(_ signed: S3Timestamp, now: S3Timestamp) -> Bool {
        abs(signed.seconds - now.seconds) <= clockSkewSecondsMax
            || abs(signed.seconds - Int64(S3ServiceConfiguration.systemClock() / 1000)) <= clockSkewSecondsMax
    }
}
