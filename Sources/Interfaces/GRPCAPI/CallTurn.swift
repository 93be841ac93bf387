import Authorization
import Fairness
import GRPCServer
import SharedOperations
import Synchronization

/// The turn that a streaming call holds while it makes a message (docs/internals/turns.md). Writing the message ends it.
final class CallTurn: Sendable {
    /// Nil: accounts take no turns.
    static let current = TaskLocal<CallTurn?>(wrappedValue: nil)

    private let line: AccountTurns.Line
    private let peer: GRPCPeer
    private let held = Mutex<AccountTurns.Turn?>(nil)

    init(in line: AccountTurns.Line, of peer: GRPCPeer) { (self.line, self.peer) = (line, peer) }

    /// Waits for a turn, unless the call has one.
    static func take() async throws(GRPCStatus) {
        guard let call = current.get(), call.held.withLock({ $0 == nil }), let turn = await call.line.take() else { return }
        call.held.withLock { $0 = turn }
        await call.peer.makeWay()
        if Task.isCancelled { throw .cancelled }
    }

    /// For steps that throw `S3Error`. Nobody reads the error, because the call has ended.
    static func takeInOperation() async throws(S3Error) {
        do throws(GRPCStatus) { try await take() } catch { throw .bodyIncomplete }
    }

    static func end() { current.get()?.held.withLock { $0.take() }?.end() }
}

extension MetadataService {
    /// A caller whose policies are not loaded yet is known only by its account.
    func line(of context: GRPCContext) -> AccountTurns.Line? {
        guard let turns = objects.turns else { return nil }
        guard let identity = try? caller(context).identity else { return turns.line(of: account(of: context) ?? "") }
        return objects.line(of: identity)
    }

    /// Decodes, handles and encodes a unary call in a turn of its account, if its message is long or its response may be.
    func takingTurns(_ methods: [String: GRPCMethod]) -> [String: GRPCMethod] {
        guard objects.turns != nil else { return methods }
        return methods.mapValues { method in
            method.wrappingCostlyCalls { [self] (context: GRPCContext, answer: GRPCMethod.Answer) in
                guard let line = line(of: context) else { return try await answer() }
                return try await line.run { (hasWaited: Bool) async throws -> GRPCEncodedMessage in
                    if hasWaited { await context.peer.makeWay() }
                    if Task.isCancelled { throw GRPCStatus.cancelled }
                    return try await answer()
                }
            }
        }
    }
}
