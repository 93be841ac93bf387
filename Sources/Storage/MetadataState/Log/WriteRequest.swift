package import BodyIdentity
import NIOCore

/// A request that `ObjectEngine.write` takes.
package protocol WriteRequest: Sendable {
    associatedtype Reply: Sendable

    var change: MetadataChange { get }
    /// Unwraps the state machine's reply to `change`.
    static func unwrap(_ reply: MetadataReply) -> Reply
}

extension WriteRequest where Reply == Void {
    package static func unwrap(_ reply: MetadataReply) {}
}

extension WriteRequest where Reply == PutObjectResult {
    package static func unwrap(_ reply: MetadataReply) -> PutObjectResult {
        guard case .put(let result) = reply else { preconditionFailure("a put was answered as something else") }
        return result
    }
}

extension WriteRequest where Reply == UInt64 {
    package static func unwrap(_ reply: MetadataReply) -> UInt64 {
        guard case .number(let number) = reply else {
            preconditionFailure("a request for a number was answered as something else")
        }
        return number
    }
}

/// What the log and the engines need to know about a request. A requirement has a default only if that default is always safe.
protocol LoggedRequest: WriteRequest {
    var traits: OperationTraits { get }
    /// The most work that applying it takes, whatever the state holds.
    var cost: OperationCost { get }
    /// The existing bucket that it applies to, if any.
    var targetBucket: BucketReference? { get }
    /// The keys of the objects that it reads or changes. A bucket that is being migrated copies them from its source first.
    var objectKeys: [ObjectKey] { get }
    /// The reply in a bucket without versioning, if it is known before the request is applied. Only then may a write be eventual.
    var predictedReply: MetadataReply? { get }

    /// Writes the layout of docs/formats/operation.md.
    func encode(to encoder: inout OperationEncoder)
    init(from decoder: inout OperationDecoder) throws(DecodingError)
}

extension LoggedRequest {
    var predictedReply: MetadataReply? { nil }
}

struct OperationTraits {
    let type: OperationType
    let neededVersion: ClusterVersion
    private(set) var storedBody: StoredBody?
    private(set) var inlineByteCount = 0
    let approximateByteCount: Int
    let priority: SpacePriority
    let positionCount: UInt32

    /// - Parameters:
    ///   - neededVersion: the first cluster version whose members can apply the request. Older members would stop on it.
    ///   - body: the body that the request brings along.
    ///   - extraByteCount: the size of the other fields that can be large.
    ///   - priority: how long it is still accepted as the disk fills.
    ///   - positionCount: the places that it takes in the order of all changes. A rename makes one object and removes another.
    @inline(__always)
    init(
        _ type: OperationType, needs neededVersion: ClusterVersion = .oldestServed, body: VersionBody?, extraByteCount: Int,
        priority: SpacePriority = .ordinary, positionCount: UInt32 = 1
    ) {
        (self.type, self.neededVersion, self.priority, self.positionCount) = (
            type, neededVersion, priority, positionCount
        )
        switch body {
        case nil: break
        case .inline(let bytes)?: inlineByteCount = bytes.readableBytes
        case .stored(let stored, _)?: storedBody = stored
        case .external(let description, _)?: inlineByteCount = description.readableBytes
        }
        approximateByteCount = 512 + inlineByteCount + extraByteCount
    }
}

/// Takes the place of a generic closure, which Swift lacks. Passing `any LoggedRequest` would copy most requests to the heap.
protocol RequestVisitor {
    associatedtype Answer

    mutating func visit(_ request: some LoggedRequest) -> Answer
}

/// The properties of a change are those of its request.
extension MetadataChange {
    var traits: OperationTraits { ask(Traits()) }
    package var bucket: BucketReference? { ask(TargetBucket()) }
    package var objectKeys: [ObjectKey] { ask(ObjectKeys()) }
    package var predictedReply: MetadataReply? { ask(PredictedReply()) }

    package var opType: OperationType { traits.type }
    package var storedBody: StoredBody? { traits.storedBody }
    package var inlineByteCount: Int { traits.inlineByteCount }
    package var positionCount: UInt32 { traits.positionCount }

    /// The receipt of `storedBody`. It is not among the traits, because every small put computes those.
    package var receipt: BodyReceipt? {
        let content: VersionBody? =
            switch self {
            case .putObject(let request): request.body
            case .putPart(let request): request.body
            case .replaceBody(let request): request.body
            default: nil
            }
        guard case .stored(let body, let holders)? = content else { return storedBody.map { BodyReceipt($0) } }
        return BodyReceipt(body, holders: holders)
    }

    /// Whether it is a put that carries its whole body, of at most 16 KiB.
    package var isSmallPut: Bool {
        guard case .putObject = self else { return false }
        let traits = self.traits
        return traits.storedBody == nil && traits.inlineByteCount <= 16 << 10
    }

    private func ask<Visitor: RequestVisitor>(_ visitor: consuming Visitor) -> Visitor.Answer { accept(&visitor) }

    private struct Traits: RequestVisitor {
        func visit(_ request: some LoggedRequest) -> OperationTraits { request.traits }
    }

    private struct TargetBucket: RequestVisitor {
        func visit(_ request: some LoggedRequest) -> BucketReference? { request.targetBucket }
    }

    private struct ObjectKeys: RequestVisitor {
        func visit(_ request: some LoggedRequest) -> [ObjectKey] { request.objectKeys }
    }

    private struct PredictedReply: RequestVisitor {
        func visit(_ request: some LoggedRequest) -> MetadataReply? { request.predictedReply }
    }
}
