package import AdminDocuments

package typealias ControlSummary = (
    lifecycle: LifecycleDocument, quotasNearLimit: [QuotaDocument], coordination: CoordinationDocument,
    outside: OutsideDocument?, accountsNearLimit: [AccountUseDocument], waitingForMemory: Int
)

/// The settings of buckets, quotas, lifecycle, leases and released bodies, in all accounts.
package protocol ControlAdministration: OutsideAdministration {
    func buckets(after name: String) async throws(AdminError) -> BucketListDocument
    func bucket(_ name: String) async throws(AdminError) -> BucketDocument
    func quotas() async throws(AdminError) -> QuotaListDocument
    func changeQuota(_ change: QuotaChange) async throws(AdminError) -> QuotaDocument
    func lifecycle() async throws(AdminError) -> LifecycleDocument
    func pauseLifecycle(_ isPaused: Bool) async throws(AdminError)
    /// - Parameter time: what the caller has checked. The server's time must be close to it.
    func confirmClock(at time: String) async throws(AdminError)
    func preview(_ request: LifecyclePreviewRequest) async throws(AdminError) -> LifecyclePreviewDocument
    func leases(after id: UInt64) async throws(AdminError) -> LeaseListDocument
    func lease(_ id: UInt64) async throws(AdminError) -> LeaseDocument
    func revokeLease(_ id: UInt64) async throws(AdminError) -> RemovedDocument
    func released() async throws(AdminError) -> ReleasedDocument
    func discard(_ request: DiscardRequest) async throws(AdminError) -> RemovedDocument
    /// For the status page. Nil if the state cannot be read promptly.
    func summary() async -> ControlSummary?
}
