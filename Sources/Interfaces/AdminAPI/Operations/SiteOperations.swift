import AdminDocuments
import BodyReplication
import Engines
import MetadataState
import NIOHTTP1
import PromotionCore
import Raft
import ReplicaCore
import Replication
import TextFormats

extension AdminRoute {
    static let listSites = AdminRoute(.GET, "/sites", action: "list-sites", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(SiteListDocument(try await call.cluster.clusterStatus()))
    }

    static let switchSite = topologyCommand("/sites/switch", action: "switch-site", fields: ["to"]) {
        _, fields throws(AdminError) in
        guard let site = try fields.placeName("to") else { throw .malformed("The field 'to' is missing.") }
        return .switchSite(site)
    }

    static let promote = AdminRoute(
        .POST, "/sites/promote", action: "promote", audit: .always, hasBody: true,
        event: { call, _ in
            guard let request = try? PromotionRequest(call.body) else { return nil }
            let survivors = request.survivors.map { "\($0)" }.joined(separator: ",").prefix(256)
            let claim = request.withoutClaim ? " without_claim=true" : ""
            return AuditEvent(
                action: "promote", target: "survivors=\(survivors) accept_loss=\(request.acceptLoss)\(claim)")
        }
    ) { call throws(AdminError) in
        let request = try PromotionRequest(call.body)
        guard let engine = call.nodeIfAny?.replicated else { throw .notInCluster }
        return AdminJSON.encode(try await engine.promote(request))
    }

    /// May scan all objects.
    static let listLost = AdminRoute(
        .GET, "/sites/lost", action: "list-lost", audit: .withCredentials, parameters: ["from"], refusesCrossSite: true
    ) {
        call throws(AdminError) in
        guard let engine = call.nodeIfAny?.replicated else { throw .notInCluster }
        guard let skipped = UInt32(call.query["from"] ?? "0") else { throw .malformed("from must be a number.") }
        var lost = try await engine.lostBodies()
        lost.lostObjects = Array(lost.lostObjects.dropFirst(Int(skipped)).prefix(LostBodiesDocument.pageCountMax))
        return AdminJSON.encode(lost)
    }
}

extension PromotionRequest {
    fileprivate init(_ body: [UInt8]) throws(AdminError) {
        let fields = try RequestFields(body, known: ["survivors", "accept_loss", "without_claim"])
        self.init(
            survivors: try fields.nodeIDs("survivors"), acceptLoss: try fields.flag("accept_loss") ?? false,
            withoutClaim: try fields.flag("without_claim") ?? false)
    }
}

extension RequestFields {
    /// Of a site or a zone. Nil: it is not there.
    func placeName(_ name: String) throws(AdminError) -> String? {
        guard let text = try textIfAny(name) else { return nil }
        guard MemberProfile.isValid(name: text) else {
            throw .malformed("The name in '\(name)' must have \(MemberProfile.nameRule).")
        }
        return text
    }
}

extension ReplicatedEngine {
    fileprivate func promote(_ request: PromotionRequest) async throws(AdminError) -> PromotionDocument {
        do throws(PromotionRefusal) {
            let survivors = request.survivors.map { NodeID($0) }
            let outcome = try await promote(
                survivors: survivors, acceptsLoss: request.acceptLoss, skipsClaim: request.withoutClaim)
            return PromotionDocument(outcome, at: clusterTime)
        } catch {
            let message = error.description.asSentence
            throw error.isInvalid
                ? AdminError.malformed(message) : AdminError(.conflict, error.code, message)
        }
    }

    fileprivate func lostBodies() async throws(AdminError) -> LostBodiesDocument {
        do throws(EngineError) {
            let loss = try await keeper.findLoss(survivors: nil)
            return LostBodiesDocument(
                lostBodies: UInt64(loss.bodyCount), lostObjectCount: UInt64(loss.objects.count),
                lostObjects: loss.objects.map { LostObjectDocument(dating: $0) })
        } catch { throw AdminError(error, ifUnknown: "Try again.") }
    }
}

extension PromotionDocument {
    fileprivate init(_ outcome: PromotionOutcome, at now: UInt64) {
        let stage: Stage =
            switch outcome.stage {
            case .preview: .preview
            case .underWay: .underWay
            case .done: .done
            }
        self.init(
            stage: stage, survivors: outcome.survivors.map(\.rawValue), founder: outcome.founder.rawValue,
            lastIndex: outcome.lastIndex.rawValue)
        (lagMs, keepsAcknowledgedWrites) = (outcome.lagMilliseconds, outcome.keepsAcknowledgedWrites)
        excluded = outcome.excluded.map(\.rawValue)
        warnings = outcome.warnings.isEmpty ? nil : outcome.warnings
        clusterId = outcome.cluster.map { "\($0)" }
        sinceLastContactMs = outcome.silenceMilliseconds
        lastContactTime = sinceLastContactMs.map { ISODate.text(milliseconds: now - min(now, $0)) }
        guard let loss = outcome.loss else { return }
        conditions = outcome.conditions
        lastEntryTime = loss.lastEntryMilliseconds.map { ISODate.text(milliseconds: $0) }
        skippedRestore = loss.skippedRestore?.rawValue
        lostBodies = UInt64(loss.bodyCount)
        lostObjectCount = UInt64(loss.objectCount)
        lostObjects = loss.objects.map { LostObjectDocument(dating: $0) }
    }
}

extension LostObjectDocument {
    init(dating lost: LostObject) {
        self.init(lost)
        modified = ISODate.text(milliseconds: lost.modifiedMilliseconds)
    }
}
