import Metrics

/// Both engines' `MetadataStateMachine.stopwatch`.
package enum EntryStopwatch {
    private static let duration = Timer(label: "rustfs_metadata_apply_entry_duration_seconds")

    package static func start() -> () -> Void {
        let begin = ContinuousClock.now
        return { duration.record(duration: ContinuousClock.now - begin) }
    }
}
