package import BodyIdentity
package import Raft
package import ReplicaCore

/// Names one upload among those of its sender.
package typealias BodyStream = UInt64

/// All bodies that a node sends, as a value. Their batches wait in one line for the credit of the peers.
package struct BodySender: Sendable {
    package struct Step: Sendable, Equatable {
        package let stream: BodyStream
        package let id: BodyID
        package let action: BodyUpload.Action
    }

    /// After an event, the line is searched until so many have had to stay. The next tick looks at all.
    private static let searchCountMax = 32

    package private(set) var uploads: [BodyStream: BodyUpload] = [:]
    private var credit: BodyCredit
    /// The uploads that have offered a batch, the oldest first.
    private var line: [BodyStream] = []
    private var steps: [Step] = []

    package init(_ settings: BodyUploadSettings) { credit = BodyCredit(settings) }

    /// What has come of all that happened since the last call.
    package mutating func takeSteps() -> [Step] { exchange(&steps, with: []) }

    package var waitingCount: Int { line.count }
    /// Bytes that peers have been sent and have not written.
    package var outstandingByteCount: UInt64 { credit.usedByteCount }

    // MARK: The writers

    package mutating func begin(_ upload: BodyUpload, as stream: BodyStream) { uploads[stream] = upload }

    /// The writer has the next batch. `send` follows when it may go.
    package mutating func offer(byteCount: Int, isLast: Bool, on stream: BodyStream, at now: ClockReading) {
        guard uploads[stream] != nil else { return }
        line.append(stream)
        change(stream, at: now) { $0.offer(byteCount: byteCount, isLast: isLast) }
    }

    /// Tells an upload what has happened.
    package mutating func change(_ stream: BodyStream, at now: ClockReading, _ change: (inout BodyUpload) -> Void) {
        guard var upload = uploads[stream] else { return }
        change(&upload)
        upload.decide(stream, &credit, at: now)
        uploads[stream] = upload
        for action in uploads[stream]?.takeActions() ?? [] {
            steps.append(Step(stream: stream, id: upload.id, action: action))
            if case .abort(let peer) = action { credit.abandon(stream, with: peer, at: now) }
            if action == .end { uploads[stream] = nil }
            if case .send = action { line.removeAll { $0 == stream } }
        }
        if uploads[stream] == nil { line.removeAll { $0 == stream } }
    }

    // MARK: The peers

    package mutating func accepted(_ byteCount: UInt64, on stream: BodyStream, by peer: NodeID, at now: ClockReading) {
        credit.accepted(byteCount, on: stream, by: peer, at: now)
        // Those that have waited longer come first.
        uploads[stream]?.accepted(byteCount, by: peer)
        advanceLine(at: now)
        change(stream, at: now) { _ in }
    }

    /// The peer's last word about a stream. - Parameter failure: nil: the body is durable there.
    package mutating func ended(_ stream: BodyStream, on peer: NodeID, _ failure: BodyFailure?, at now: ClockReading) {
        credit.settle(stream, with: peer)
        // A peer misses a stream when a connection has broken.
        change(stream, at: now) { upload in
            guard let failure else { return upload.durable(on: peer) }
            upload.failed(on: peer, failure == .missing ? .unreachable : failure, isAware: failure != .unreachable)
        }
        advanceLine(at: now)
    }

    package mutating func granted(_ byteCount: UInt64, by peer: NodeID, at now: ClockReading) {
        credit.granted(byteCount, by: peer, at: now)
        advanceLine(at: now)
    }

    /// The peer's process is gone, as far as can be told. It may still hold what it was sent, so that counts until it answers.
    package mutating func lost(_ peer: NodeID, at now: ClockReading) {
        for stream in uploads.keys.sorted() { change(stream, at: now) { $0.failed(on: peer, .unreachable) } }
    }

    // MARK: Time

    /// - Parameter milliseconds: since the last time.
    package mutating func tick(after milliseconds: UInt64, at now: ClockReading) {
        for peer in credit.peers {
            for stream in credit.stalledStreams(with: peer, at: now) {
                credit.settle(stream, with: peer)
                change(stream, at: now) { $0.stalled(peer) }
            }
        }
        for stream in line { change(stream, at: now) { $0.waited(milliseconds) } }
    }

    /// Repeats every abort that has no answer yet. - Returns: for each peer, the streams that go on and of which it should know.
    package mutating func remind() -> [(peer: NodeID, streams: [(stream: BodyStream, id: BodyID)])] {
        credit.peers.map { peer in
            let debts = credit.debts(of: peer)
            for (stream, debt) in debts where debt.isAbandoned {
                steps.append(Step(stream: stream, id: debt.id, action: .abort(peer)))
            }
            return (peer, debts.filter { !$0.debt.isAbandoned }.map { ($0.stream, $0.debt.id) })
        }
    }

    private mutating func advanceLine(at now: ClockReading) {
        var place = 0
        while place < min(line.count, Self.searchCountMax) {
            let stream = line[place]
            change(stream, at: now) { _ in }
            if line.indices.contains(place), line[place] == stream { place += 1 }
        }
    }
}
