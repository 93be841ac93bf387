import Crypto
import Engines
import MetadataState
import Migration
import TextFormats

/// The two revisions that a mirror keeps in cursors, for one history and one target: the mark (see `MirrorState`) and the floor (see
/// `KeyCause`).
struct MirrorMark {
    /// Nil: the state has no history yet, by which these cursors could be told from those that a restore has brought.
    let name: String?
    /// The last revision when it was loaded.
    let lastRevision: UInt64
    let floor: UInt64
    private(set) var saved: UInt64?
    private(set) var savedAt = ContinuousClock.now

    /// Also removes the cursors of other histories and settings.
    init(of settings: MirrorSettings, _ engine: any CoordinatedEngine) async throws(EngineError) {
        let history = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0, read: .linearizable)).history
        let basis = "\(history) \(settings.bucket) \(settings.url) \(settings.toBucket) \(settings.prefix)"
        let prefix = "mirror-marks/\(settings.name)/"
        let own = prefix + Hexadecimal.encode(SHA256.hash(data: Array(basis.utf8)).prefix(8)).text
        var cursors = try await engine.cursors(read: .eventual).filter { $0.key.hasPrefix(prefix) }
        let last = try await engine.scan(.eventual) { reader throws(MetadataReadError) in try reader.metadata.sessionTicket() }
        let savedFloor = history == 0 ? nil : cursors.removeValue(forKey: "\(own)/floor")?.index
        saved = history == 0 ? nil : cursors.removeValue(forKey: own)?.index
        (name, lastRevision, floor) = (history == 0 ? nil : own, last, savedFloor ?? last)
        for other in cursors.keys { try await engine.write(SetCursor(name: other, position: nil)) }
        guard history != 0, savedFloor == nil else { return }
        try await engine.write(SetCursor(name: "\(own)/floor", position: CommitPosition(index: last, offset: 0)))
    }

    mutating func save(_ revision: UInt64, _ engine: any CoordinatedEngine) async throws(EngineError) {
        guard let name, revision > saved ?? 0 else { return }
        try await engine.write(SetCursor(name: name, position: CommitPosition(index: revision, offset: 0)))
        (saved, savedAt) = (revision, .now)
    }
}
