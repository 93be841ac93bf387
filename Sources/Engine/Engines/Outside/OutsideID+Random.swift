package import MetadataState

extension OutsideID {
    /// For proposers. The state machine takes its ids from the log.
    package static func random() -> OutsideID { OutsideID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max)) }
}
