import MetadataState

/// Lets one task at a time bring a key up to date, since the feed and a comparison may both come to it.
actor KeyTurns {
    /// Forgetting one costs only a needless request.
    private static let rememberedCountMax = 5000

    private var waiting: [ObjectKey: [CheckedContinuation<Void, Never>]] = [:]
    /// The last entry of the log whose changes the key's copy has.
    private var copiedIndexes: [ObjectKey: UInt64] = [:]

    /// - Returns: what the key's last turn has ended with, if that is still known.
    func begin(_ key: ObjectKey) async -> UInt64? {
        if waiting[key] == nil { waiting[key] = [] } else { await withCheckedContinuation { waiting[key]?.append($0) } }
        return copiedIndexes[key]
    }

    func end(_ key: ObjectKey, copiedIndex: UInt64?) {
        if copiedIndexes.count >= Self.rememberedCountMax { copiedIndexes = [:] }
        copiedIndexes[key] = copiedIndex
        if waiting[key]?.isEmpty == false { waiting[key]?.removeFirst().resume() } else { waiting[key] = nil }
    }
}
