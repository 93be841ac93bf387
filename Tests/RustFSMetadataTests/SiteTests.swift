import Foundation
import RustFSMetadata
import Testing

@Suite("Engines join by token, and move between sites", .timeLimit(.minutes(3)))
final class SiteTests {
    private let directory = FileManager.default.temporaryDirectory.appending(path: "sites-\(UUID().uuidString)").path
    private var opened: [ReplicatedMetadataEngine] = []

    private func configuration(_ name: String, _ cluster: ClusterConfiguration) -> EngineConfiguration {
        var configuration = EngineConfiguration(directory: "\(directory)/\(name)", cluster: cluster, logger: .silent)
        configuration.reservedByteCount = 0
        configuration.cluster?.requestTimeout = .seconds(30)
        configuration.cluster?.site = name
        return configuration
    }

    private func founding(_ name: String, at address: String = "127.0.0.1:0") -> EngineConfiguration {
        configuration(name, ClusterConfiguration(nodeID: 1, nodes: [.init(id: 1, address: address)], security: .none))
    }

    private func open(_ configuration: EngineConfiguration) async throws -> ReplicatedMetadataEngine {
        let engine = try await ReplicatedMetadataEngine(configuration)
        opened.append(engine)
        return engine
    }

    private func invitation(_ role: JoinRole, from member: ReplicatedMetadataEngine) async throws
        -> ClusterConfiguration.Invitation
    {
        let token = try await member.createJoinToken(role: role).token
        return ClusterConfiguration.Invitation(token: token) { try await member.admit($0) }
    }

    /// Gives the body a cluster of one in the site east, and the configuration of a node that is to join it in the site west.
    private func withCluster(
        inviting role: JoinRole, _ body: (ReplicatedMetadataEngine, EngineConfiguration) async throws -> Void
    ) async {
        do {
            // A node that joins must know its port beforehand.
            let placeholder = try await open(founding("placeholder"))
            let east = try await open(founding("east"))
            try await east.waitUntilReady()
            try await east.createBucket("data")
            try await east.putObject("kept", in: "data", .bytes([1]))
            let invited = try await invitation(role, from: east)
            await placeholder.close()
            try await body(
                east,
                configuration("west", ClusterConfiguration(joining: invited, address: placeholder.address, security: .none)))
        } catch { Issue.record(error) }
        for engine in opened.reversed() { await engine.close() }
        try? FileManager.default.removeItem(atPath: directory)
    }

    private func eventually(_ condition: () async throws -> Bool) async throws {
        while try await !condition() { try await Task.sleep(for: .milliseconds(20)) }
    }

    @Test("A reader gets a new id each time that it opens, until its token is revoked")
    func reader() async {
        await withCluster(inviting: .reader) { east, joining in
            for id in [2, 3] as [UInt64] {
                let reader = try await open(joining)
                try await reader.waitUntilReady()
                #expect(try await reader.getObject("kept", in: "data").body == .bytes([1]))
                #expect(try await east.joinTokens().map(\.nodeIDs) == [[id]])
                #expect(await east.replicationStatus().nodes.map(\.isReader) == [false, true])
                await reader.close()
            }
            for token in try await east.joinTokens() { try await east.revokeJoinToken(id: token.id.uppercased()) }
            #expect(await code { try await ReplicatedMetadataEngine(joining) } == .membershipRefused)
            #expect(await east.replicationStatus().nodes.map(\.id) == [1])
        }
    }

    @Test("The plan, pauses, drains and weights are checked and stored")
    func controls() async {
        await withCluster(inviting: .member) { east, _ in
            try await eventually { await east.replicationStatus().nodes.map(\.site) == ["east"] }
            var plan = ClusterPlan(voters: ["east": 1])
            plan.reapAfter = .seconds(-1)
            #expect(await code { try await east.setPlan(plan) } == .invalidArgument)
            #expect(await code { try await east.setPlan(ClusterPlan(voters: ["east": 3])) } == .membershipRefused)
            plan.reapAfter = .seconds(7200)
            let first = ClusterPlan(voters: ["east": 1])
            try await east.setPlan(first)
            try await east.setPlan(plan, replacing: first)
            #expect(await code { try await east.setPlan(nil, replacing: first) } == .membershipRefused)
            #expect(await code { try await east.setPlan(nil, replacing: ClusterPlan(voters: [:])) } == .invalidArgument)
            try await east.pauseAutopilot(for: .seconds(600))
            try await eventually { await east.autopilotStatus().state == "paused" }
            #expect(await east.autopilotStatus().plan == plan)
            try await east.resumeAutopilot()
            try await eventually { await east.autopilotStatus().state == "steady" }

            try await east.drainNode(1)
            #expect(await east.replicationStatus().nodes.map(\.isDraining) == [true])
            try await east.undrainNode(1)
            #expect(await east.replicationStatus().nodes.map(\.isDraining) == [false])

            for tenant in ["backup", "user:", "bucket:*", "role:arn:aws:iam::1:role/a", "user:a\n"] {
                #expect(await code { try await east.setWeight(1, ofTenant: tenant) } == .invalidArgument)
            }
            #expect(await code { try await east.setWeight(1, ofTenant: "bucket:gone") } == .noSuchBucket)
            try await east.setWeight(nil, ofTenant: "bucket:gone")
            try await east.setWeight(2, ofTenant: "bucket:data")
            #expect(await code { try await east.setWeight(-1, ofTenant: "user:backup") } == .invalidArgument)
            try await east.setWeight(1, ofTenant: "user:backup")
            #expect(try await east.tenantWeights() == ["user:backup": 1, "bucket:data": 2])
        }
    }

    @Test("A standby is promoted, and the old site rejoins and gets the vote back")
    func failover() async {
        await withCluster(inviting: .member) { east, joining in
            var west = try await open(joining)
            try await west.waitUntilReady()
            #expect(try await west.getObject("kept", in: "data").body == .bytes([1]))
            #expect(await code { try await west.promote(survivors: [2], acceptingLoss: true) } == .membershipRefused)
            await west.close()
            try await east.putObject("lost", in: "data", .bytes([2]))
            await east.close()

            west = try await open(joining)
            let preview = try await west.promote(survivors: [2])
            #expect(preview.stage == .preview && !preview.keepsAcknowledgedWrites)
            #expect(preview.timeSinceLastContact == nil && preview.lag == nil && !preview.conditions.isEmpty)
            try await eventually {
                if await west.needsReopening() {
                    await west.close()
                    west = try await open(joining)
                }
                return (try? await west.promote(survivors: [2], acceptingLoss: true))?.stage == .done
            }
            try await west.waitUntilReady()

            let old = founding("east", at: east.address)
            let report = try await ReplicatedMetadataEngine.rejoin(old, invitation: invitation(.member, from: west))
            #expect(report.lostChangeCount == 1)
            let returned = try await open(old)
            try await returned.waitUntilReady()
            try await eventually { await code { try await west.switchSite(to: "east") } == nil }
            try await eventually { await returned.replicationStatus().leaderID == 1 }
            #expect(try await returned.listObjects(in: "data").objects.map(\.key) == ["kept"])
        }
    }
}
