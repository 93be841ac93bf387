package import Authorization
import Fairness
package import NIOCore

/// What happens to the hasher of an upload, in the order of its bytes.
package enum HashingStep: Sendable {
    case content(ByteBuffer)
    /// Verifies what has been hashed so far, such as the signature of a chunk.
    case check(@Sendable (inout ContentHasher) throws(S3Error) -> Void)

    package func run(on hasher: inout ContentHasher) throws(S3Error) {
        switch self {
        case .content(let bytes): hasher.update(bytes)
        case .check(let check): try check(&hasher)
        }
    }
}

/// Consecutive steps of one upload.
struct HashingBatch: Sendable {
    var steps: ArraySlice<HashingStep> = []
    private(set) var byteCount = 0
    var turn: AccountTurns.Turn?

    mutating func append(_ step: HashingStep) {
        steps.append(step)
        byteCount += UploadHasher.stepByteCount
        if case .content(let bytes) = step { byteCount += bytes.readableBytes }
    }
}

/// A batch with the hasher of its upload, which makes it the only one of that upload that can run.
struct HashingJob: Sendable {
    let upload: UploadHasher
    var hasher: ContentHasher
    var batch: HashingBatch
    private(set) var failure: S3Error?
    /// What is left of the current step.
    private var rest = ByteBuffer()

    init(_ batch: HashingBatch, of upload: UploadHasher, hasher: ContentHasher) {
        (self.batch, self.upload, self.hasher) = (batch, upload, hasher)
    }

    /// Runs the checks up to the next content. - Returns: false if the job is done.
    mutating func findContent() -> Bool {
        while rest.readableBytes == 0 {
            guard failure == nil, let step = batch.steps.popFirst() else { return false }
            if case .content(let bytes) = step {
                rest = bytes
            } else {
                do throws(S3Error) { try step.run(on: &hasher) } catch { failure = error }
            }
        }
        return true
    }

    /// - Returns: how many bytes it has hashed.
    mutating func hashStrip() -> Int {
        let count = min(rest.readableBytes, ContentHasher.stripByteCount)
        hasher.update(takeContent(count))
        return count
    }

    /// - Returns: how many bytes of each job it has hashed.
    mutating func hashStrip(beside other: inout HashingJob) -> Int {
        let count = min(rest.readableBytes, other.rest.readableBytes, ContentHasher.stripByteCount)
        let (bytes, otherBytes) = (takeContent(count), other.takeContent(count))
        hasher.update(bytes, beside: &other.hasher, otherBytes)
        return count
    }

    private mutating func takeContent(_ count: Int) -> ByteBuffer { rest.readSlice(length: count) ?? ByteBuffer() }
}
