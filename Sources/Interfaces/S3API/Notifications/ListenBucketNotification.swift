import Authorization
import Engines
import HTTP1Server
import MetadataState
import NIOCore
import NIOHTTP1

extension S3Operations {
    /// MinIO's ListenBucketNotification: a response without an end, with one line of JSON for each event from now on.
    func listenBucketNotification(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        // Version 2 does not sign `events`, so anybody could add it to a presigned listing.
        guard !request.identity.isVersion2 else {
            throw .invalidRequest("ListenBucketNotification requires Signature Version 4.")
        }
        let filter = try ListenFilter(request.query)
        // Before the buckets are looked at, so that none is made in between without being noticed.
        let feed = try await request.answering { () async throws(EngineError) in
            try await engine.listChanges(ListChanges(after: nil, maxChanges: 0, read: .linearizable))
        }
        let place = try listeners.place(for: request.identity.owner.canonicalID)
        let reader = place.reader(of: request.bucket, behind: feed)
        let rights = try await ListenerRights(request, reader: reader, access: access, clock: place.setup.clock)
        let start = ListChanges(
            after: feed.end, history: feed.history, buckets: request.bucket.isEmpty ? [] : [request.bucket], maxChanges: 100)
        return HTTPResponse(
            status: .ok,
            // The last one keeps nginx from holding events back.
            headers: ["Content-Type": "text/event-stream", "Cache-Control": "no-cache", "X-Accel-Buffering": "no"],
            body: .chunked { [self] writer in try await tell(from: start, filter, rights, place, to: writer) })
    }

    /// Returns when the caller may not go on. Clients then ask again, and get the reason as an ordinary error.
    ///
    /// - Throws: when the feed cannot be followed. That breaks the connection off, so the client knows that it has missed events.
    private func tell(
        from start: ListChanges, _ filter: ListenFilter, _ rights: ListenerRights<Engine>, _ place: EventListeners.Place,
        to writer: any HTTPResponseWriter
    ) async throws {
        var (next, rights) = (start, rights)
        var written = ContinuousClock.now
        while place.isOpen, !rights.isOver, !Task.isCancelled {
            let page = try await engine.listChanges(next)
            guard let permitted = try? await rights.permitted(page) else { return }
            var lines = ByteBuffer()
            for (change, bucket) in permitted {
                guard let name = filter.eventName(of: change.record) else { continue }
                lines.writeBytes(place.setup.encode(change, name, bucket))
                lines.writeString("\n")
            }
            if lines.readableBytes == 0, written.duration(to: .now) >= .seconds(filter.keepAliveSeconds) {
                lines.writeString(filter.keepAlive)
            }
            if lines.readableBytes > 0 {
                try await writer.write(lines)
                // Gives back the room for the next piece: listeners that wait must not keep it from other responses.
                try await writer.write(ByteBuffer())
                written = .now
            }
            (next.after, next.history) = (page.end, page.history)
            guard page.isLast else { continue }
            // Under load, changes share a read of the feed.
            try? await Task.sleep(for: .milliseconds(50))
            await engine.awaitChange(after: page.end.index, milliseconds: 500)
        }
    }
}
