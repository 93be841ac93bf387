import AdminDocuments
import NIOHTTP1
import ReplicaCore

extension AdminRoute {
    /// A POST that becomes one command. Its body goes into the audit only once it has proved valid.
    static func topologyCommand(
        _ path: String, action: String, fields names: [String] = [],
        _ make: @escaping @Sendable (AdminCall, RequestFields) async throws(AdminError) -> OperatorCommand
    ) -> AdminRoute {
        AdminRoute(
            .POST, path, action: action, audit: .always, hasBody: true,
            event: { call, answer in
                guard answer != nil, let fields = try? RequestFields(call.body, known: names) else { return nil }
                return AuditEvent(action: action, target: fields.summary)
            }
        ) { call throws(AdminError) in
            try await call.applied(try await make(call, try RequestFields(call.body, known: names)))
        }
    }
}

extension AdminCall {
    /// Like `done`, but this node's next answers show the result.
    func applied(_ command: OperatorCommand) async throws(AdminError) -> [UInt8] {
        if case .changeTopology(let change) = command, let defect = change.defect {
            throw AdminError(TopologyRefusal(.invalid, defect))
        }
        let (cluster, timeout) = (try self.cluster, try timeoutMilliseconds())
        _ = try await cluster.perform(command, timeoutMilliseconds: timeout).success()
        // The command is done even if this node has lost the leader since.
        try? await cluster.catchUp()
        return AdminJSON.encode(OutcomeDocument.done)
    }
}
