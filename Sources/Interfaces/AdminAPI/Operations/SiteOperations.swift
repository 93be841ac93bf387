import AdminDocuments
import NIOHTTP1
import ReplicaCore

extension AdminRoute {
    static let listSites = AdminRoute(.GET, "/sites", action: "list-sites") { call throws(AdminError) in
        AdminJSON.encode(SiteListDocument(try await call.cluster.clusterStatus()))
    }

    static let switchSite = topologyCommand("/sites/switch", action: "switch-site", fields: ["to"]) {
        _, fields throws(AdminError) in
        guard let site = try fields.placeName("to") else { throw .malformed("The field 'to' is missing.") }
        return .switchSite(site)
    }

    static let promote = AdminRoute(
        .POST, "/sites/promote", action: "promote", hasBody: true,
        event: { call, _ in
            guard let request = try? PromotionRequest(call.body) else { return nil }
            let survivors = request.survivors.map { "\($0)" }.joined(separator: ",").prefix(256)
            return AuditEvent(
                action: "promote", target: "survivors=\(survivors) accept_loss=\(request.acceptLoss)", isCommand: true)
        }
    ) { call throws(AdminError) in
        let request = try PromotionRequest(call.body)
        guard let promotion = call.promotionIfAny else { throw .notInCluster }
        return AdminJSON.encode(try await promotion.promote(request))
    }

    /// May scan all objects.
    static let listLost = AdminRoute(.GET, "/sites/lost", action: "list-lost", parameters: ["from"], refusesCrossSite: true) {
        call throws(AdminError) in
        guard let promotion = call.promotionIfAny else { throw .notInCluster }
        guard let skipped = UInt32(call.query["from"] ?? "0") else { throw .malformed("from must be a number.") }
        var lost = try await promotion.lostBodies()
        lost.lostObjects = Array(lost.lostObjects.dropFirst(Int(skipped)).prefix(LostBodiesDocument.pageCountMax))
        return AdminJSON.encode(lost)
    }
}

extension PromotionRequest {
    fileprivate init(_ body: [UInt8]) throws(AdminError) {
        let fields = try RequestFields(body, known: ["survivors", "accept_loss"])
        self.init(survivors: try fields.nodeIDs("survivors"), acceptLoss: try fields.flag("accept_loss") ?? false)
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
