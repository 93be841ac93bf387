package import MetadataState

extension EngineError {
    /// Clients see the text up to the first colon. `reason` is for the operator, and may name internal addresses.
    init(store: String, _ condition: String, _ reason: String) {
        self.init(.outsideStore, "the outside store \(store) \(condition): \(reason)")
    }

    package init(_ error: OutsideStoreError, store: String) {
        let condition =
            switch error.kind {
            case .unreachable: "is unreachable"
            case .slow: "is too slow"
            case .throttled: "is throttling requests"
            case .full: "is full"
            case .denied: "refuses this server's key"
            case .missing, .failed: "failed"
            }
        self.init(store: store, condition, error.description)
        if error.kind == .full { code = .outsideStoreFull }
    }
}
