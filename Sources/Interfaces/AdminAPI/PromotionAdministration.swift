package import AdminDocuments

/// Recovery from the loss of a site or of the quorum.
package protocol PromotionAdministration: Sendable {
    /// Takes the next step, and needs no leader. The same request continues from there.
    func promote(_ request: PromotionRequest) async throws(AdminError) -> PromotionDocument
    func lostBodies() async throws(AdminError) -> LostBodiesDocument
}
