package import MetadataState

/// Why an operator's command failed. The administration API and the library each have their own words for it.
package enum AdministrationError: Error, Equatable {
    case engine(EngineError)
    case noSuchStore(String, configured: [String])
    case storeFailedCheck(String, OutsideStoreCheck.Finding)
    case moveToSamePlace
    case malformedLineage(String)
    case noSuchLease(UInt64)
    /// Released bodies stay queued until the census has shown that nothing refers to them.
    case censusRunning
    /// The time that the operator confirmed is not the engine's, which is given in milliseconds.
    case clockDiffers(now: UInt64)
    case futureMoment(Moment)
    /// No leader has confirmed that this node has all acknowledged writes.
    case stateUnconfirmed(EngineError)
    /// This node has not received its cluster's metadata yet.
    case noState
}

/// Calls the engine, and passes its error on.
func forwarding<Value>(_ body: () async throws(EngineError) -> Value) async throws(AdministrationError) -> Value {
    do throws(EngineError) { return try await body() } catch { throw .engine(error) }
}
