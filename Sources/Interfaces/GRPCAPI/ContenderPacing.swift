import MetadataState

/// Decides when the watch of a lock's contender is told of changes (`WatchRequest.contender_prefix`). Otherwise each handover would
/// cost two messages for every contender. It only delays changes, and never omits one.
struct ContenderPacing {
    static let delay = Duration.milliseconds(50)
    /// With a longer queue it starts over.
    private static let keyCountMax = 256

    private let prefix: [UInt8]
    /// The keys that the watch has seen created and not deleted, oldest first. Not knowing earlier ones only makes it tell more.
    /// Keys can be long, so only their hashes are kept.
    private var keys: [(hash: Int, isOwn: Bool)] = []
    private var hasOwnChange = false

    init?(prefix: String) {
        if prefix.isEmpty { return nil }
        self.prefix = Array(prefix.utf8)
    }

    mutating func note(_ change: borrowing ChangeRecord) {
        let key = (hash: change.key.hashValue, isOwn: change.key.starts(with: prefix))
        if key.isOwn { hasOwnChange = true }
        if keys.count >= Self.keyCountMax { keys = [] }
        if let place = keys.firstIndex(where: { $0 == key }) { keys.remove(at: place) }
        if change.kind == .objectCreated { keys.append(key) }
    }

    /// Whether the changes since the last call must be sent now.
    mutating func takeUrgency() -> Bool { exchange(&hasOwnChange, with: false) || keys.first?.isOwn == true }
}
