import Authorization
import Engines
import FoundationEssentials
import GRPCServer
import MetadataState
import SwiftProtobuf

extension MetadataService {
    func listReleasedBodies(
        _ message: RPCListReleasedBodiesRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCListReleasedBodiesResponse> {
        answer(
            context,
            UnaryCall(request: { ClientRequest(.listReleasedBodies, by: $0, bucket: message.bucket) }) {
                request throws(S3Error) in
                let countMax = MetadataOperation.batchCountMax
                guard message.limit <= countMax else { throw .invalid("limit must be at most \(countMax)") }
                let bucket = try request.bucketReference()
                let page = try await request.answering { () async throws(EngineError) in
                    try await coordinator.releasedBodies(
                        of: bucket, after: message.after, countMax: message.limit == 0 ? countMax : Int(message.limit))
                }
                return .with { ($0.bodies, $0.queueLength) = (page.bodies.map(RPCReleasedBody.init), page.queueLength) }
            })
    }

    func acknowledgeReleasedBodies(
        _ message: RPCAcknowledgeReleasedBodiesRequest, _ context: GRPCContext
    ) -> GRPCReply<RPCAcknowledgeReleasedBodiesResponse> {
        once(
            message, context, replay: { replies throws(S3Error) in acknowledged(try replies.number()) },
            call: UnaryCall(request: { ClientRequest(.acknowledgeReleasedBodies, by: $0, bucket: message.bucket) }) {
                request throws(S3Error) in
                guard message.ids.count <= MetadataOperation.batchCountMax else {
                    throw .invalid("a call can acknowledge at most \(MetadataOperation.batchCountMax) bodies")
                }
                let bucket = try request.bucketReference()
                return acknowledged(try await engine.write(AcknowledgeReleased(bucket: bucket, ids: message.ids), for: request))
            })
    }

    private func acknowledged(_ count: UInt64) -> RPCAcknowledgeReleasedBodiesResponse {
        .with { ($0.count, $0.appliedIndex) = (UInt32(clamping: count), appliedIndex) }
    }
}

extension RPCReleasedBody {
    fileprivate init(_ body: ReleasedBody) {
        self.init()
        (id, size, releasedMs) = (body.id, body.size, body.milliseconds)
        (key, description_p) = (String(decoding: body.key, as: UTF8.self), Data(body.description))
    }
}
