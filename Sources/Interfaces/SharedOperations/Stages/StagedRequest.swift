package import Authorization
package import Fairness
package import MetadataState
package import NIOCore
package import RequestLog

/// One request of S3 or gRPC, from its arrival to its answer. `Stages` leads it through these steps, in this order.
///
/// It takes one step at a time, so its state needs no lock. The steps run on the connection's event loop and must not block.
package protocol StagedRequest: AnyObject, Sendable {
    /// What the interface gives its server: a response, a promise or a task.
    associatedtype Reply

    var progress: RequestProgress { get set }
    var eventLoop: any EventLoop { get }

    // MARK: Authenticate

    /// Finds out who asks for what, by the newest state that this node has. It runs again after each wait before the gate.
    func authenticate() throws(S3Error)

    // MARK: Reserve

    /// Counts the request against its account's memory. - Returns: false if it must `awaitMemory`.
    func reserve() -> Bool
    /// - Parameter resume: is told whether the request has got its memory.
    func awaitMemory(then resume: @escaping @Sendable (Bool) -> Void)

    // MARK: Admit

    var load: RequestLoad { get }

    // MARK: Authorize

    /// Gives the request its right. - Returns: false if that takes a task.
    func authorize() throws(S3Error) -> Bool

    // MARK: Perform

    /// Starts the operation of an authorized request.
    func perform() -> Reply
    /// Continues after `RequestWait.read`.
    func perform(after read: Result<ReadOptions, EngineError>) -> Reply
    /// Authorizes and performs the request in a task.
    func performInTask() -> Reply

    // MARK: Answer

    /// Continues after `RequestWait.write`.
    func answer(_ put: PutObject, _ result: Result<PutObjectResult, EngineError>) -> Reply
    /// Answers a request that has not reached its operation.
    func refuse(_ error: S3Error) -> Reply

    // MARK: Between two steps

    /// A reply that calls `Stages.wait`, and then `Stages.resume` on the event loop.
    func suspend(for wait: RequestWait) -> Reply
    /// Is called on the thread that ends a wait.
    func changeTiming(_ change: (inout RequestTiming) -> Void)
}

/// What the stages remember of a request.
package struct RequestProgress: Sendable {
    /// How often its caller was cold.
    var loadCount: UInt8 = 0
    /// This node has a state of the cluster that was the newest after the request had come.
    var isNewest = false
    /// It has waited for its account's memory, and got it.
    var hasMemory = false
    var pass: TenantGate.Pass?
    /// What the gate learns from the request's duration. Nil: nothing.
    package internal(set) var work: TimedWork?

    package init() {}

    /// A request that is dropped without an answer leaves the gate, too.
    package func leaveGate(isTimed: Bool) { pass?.end(after: isTimed ? work : nil) }
}

/// How the gate weighs a request.
package struct RequestLoad: Sendable {
    let tenant: Tenant
    let byteCount: UInt64
    let work: TimedWork?

    /// - Parameter byteCount: of the body that it carries.
    package init(_ request: borrowing ClientRequest, byteCount: UInt64) {
        (tenant, self.byteCount, work) = (request.tenant, byteCount, request.timedWork(byteCount: byteCount))
    }

    package init(tenant: Tenant, byteCount: UInt64, work: TimedWork?) {
        (self.tenant, self.byteCount, self.work) = (tenant, byteCount, work)
    }
}

/// What a request can wait for without a task.
package enum RequestWait: Sendable {
    /// Its caller's policies are compiled on another thread. The error names the caller.
    indirect case coldCaller(S3Error)
    /// Its key may have been made on another node a moment ago.
    case newestState
    case memory
    /// It is beyond its tenant's share.
    case gate
    /// The state that it asks for is not known to be here.
    case read(ReadOptions)
    /// The body of the put is inline.
    case write(PutObject, WriteConsistency)

    /// How a wait has ended.
    package enum Outcome: Sendable {
        /// The request holds its caller until it has been authenticated, even if the cache is full.
        case loaded(RecordedCaller)
        indirect case notLoaded(S3Error)
        case hasNewestState
        case hasMemory
        case admitted(TenantGate.Pass)
        indirect case refused(S3Error)
        case readable(Result<ReadOptions, EngineError>)
        case written(PutObject, Result<PutObjectResult, EngineError>)
    }
}
