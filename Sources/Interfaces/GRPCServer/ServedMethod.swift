import NIOCore
import RequestLog

/// A `GRPCMethod` as the calls of one event loop refer to it, so that none of them copies its closures.
final class ServedMethod: Sendable {
    let name: String
    let handler: GRPCMethod.Handler
    let shape: GRPCMessageShape?
    let isEndless, isUpload: Bool
    let answerByteCount: (@Sendable (ByteBuffer) -> Int)?
    let account: (@Sendable (GRPCContext) -> String?)?
    let checkCluster: (@Sendable (String, GRPCContext) -> GRPCStatus?)?
    let identify: (@Sendable (inout RequestRecord, GRPCContext) -> Void)?
    let onFailure: (@Sendable (GRPCStatus, GRPCContext) -> Void)?

    init(_ method: GRPCMethod) {
        (name, handler, shape) = (method.name, method.handler, method.shape)
        (isEndless, isUpload, answerByteCount) = (method.isEndless, method.isUpload, method.answerByteCount)
        (account, checkCluster) = (method.account, method.checkCluster)
        (identify, onFailure) = (method.identify, method.onFailure)
    }
}
