/// The bounds of the front. Those of S3 are the defaults.
package struct S3Limits: Sendable {
    /// How far a request's date may be from ours, both ways: 15 minutes.
    package var clockSkewSecondsMax: Int64 = 900
    /// How long a presigned URL may hold: 7 days.
    package var presignedSecondsMax: Int64 = 604_800
    /// The largest object of one PUT and the largest part: 5 GiB.
    package var entityByteCountMax: UInt64 = 5 << 30
    /// Signing keys kept (one a day, region and access key).
    package var signingKeyCountMax = 1024
    /// Bodies and pieces of them from this size on are hashed off the event loop: below it the hop costs more than the hash.
    package var offloadedHashByteCountMin = 64 * 1024

    package init() {}
}
