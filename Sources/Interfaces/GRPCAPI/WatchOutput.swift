import Engines
import GRPCServer
import MetadataState
import NIOCore

/// Collects a watcher's changes, and decides when they or a progress message are written.
struct WatchOutput {
    private let writer: GRPCResponseWriter<RPCWatchResponse>
    private let interval: Duration
    private var pacing: ContenderPacing?
    private var message = WatchMessage()
    /// Of the last change in `message`; nil if it has none.
    private var unsentEnd: CommitPosition?
    private var written = ContinuousClock.now
    /// The first message comes at once, and so does the one after a message that has ended within a transaction.
    private var owesMessage = true

    init(_ writer: GRPCResponseWriter<RPCWatchResponse>, contenderPrefix: String, interval: Duration) {
        (self.writer, self.interval, pacing) = (writer, interval, ContenderPacing(prefix: contenderPrefix))
    }

    /// When a message is due even if there is no further change.
    var nextMessage: ContinuousClock.Instant { written + (unsentEnd == nil ? interval : ContenderPacing.delay) }

    /// Of the changes that are not written yet.
    var byteCount: Int { message.byteCount }

    /// Makes room for more changes by writing the message, which may take any time.
    mutating func writeChanges(history: UInt64) async throws(GRPCStatus) {
        guard let unsentEnd else { return }
        try await write(upTo: unsentEnd, history: history)
        try await CallTurn.take()
    }

    mutating func append(_ change: FeedChange, history: UInt64, withTags: Bool, content: ByteBuffer?) throws(GRPCStatus) {
        try message.append(change, history: history, withTags: withTags, content: content)
        pacing?.note(change.listed.record)
        unsentEnd = change.listed.position
    }

    /// All changes up to this position have been appended. Writes a message if one is due.
    mutating func reach(_ end: CommitPosition, history: UInt64, isEnding: Bool) async throws(GRPCStatus) {
        let isUrgent = unsentEnd != nil && (pacing?.takeUrgency() ?? true || isEnding)
        if isUrgent || owesMessage || nextMessage <= .now { try await write(upTo: end, history: history) }
    }

    private mutating func write(upTo end: CommitPosition, history: UInt64) async throws(GRPCStatus) {
        try await writer.write(GRPCEncodedMessage(encoded: message.finish(at: end, history: history)))
        (unsentEnd, written, owesMessage) = (nil, .now, !end.endsEntry)
    }
}
