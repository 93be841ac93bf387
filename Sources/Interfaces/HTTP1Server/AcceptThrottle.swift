import NIOCore
import Synchronization

/// Stops accepting while a listener has too many sockets open. Further clients wait in the kernel's backlog, where they take no descriptor.
///
/// The gate alone is not enough: it sees a connection only on that connection's event loop, and while that loop is busy the listener's
/// could accept the whole backlog.
final class AcceptThrottle: ChannelDuplexHandler {
    typealias InboundIn = any Channel
    typealias OutboundIn = Never

    /// Accepted in one go, and so how far the bound may be exceeded.
    static let batchCount = 16

    private final class Count: Sendable {
        let open = Atomic<Int>(0)
    }

    private let socketCountMax: Int
    private let count = Count()
    private var retry: Scheduled<Void>?

    /// - Parameter socketCountMax: all that the gate may keep. One more is accepted, since only a newcomer makes a silent connection leave.
    init(socketCountMax: Int) { self.socketCountMax = socketCountMax }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        count.open.add(1, ordering: .relaxed)
        unwrapInboundIn(data).closeFuture.whenComplete { [count] _ in count.open.subtract(1, ordering: .relaxed) }
        context.fireChannelRead(data)
    }

    func read(context: ChannelHandlerContext) {
        guard count.open.load(ordering: .relaxed) > socketCountMax else { return context.read() }
        guard retry == nil else { return }
        retry = context.eventLoop.assumeIsolated().scheduleTask(in: .milliseconds(1)) { [self] in
            retry = nil
            read(context: context)
        }
    }

    func handlerRemoved(context: ChannelHandlerContext) { retry?.cancel() }
}
