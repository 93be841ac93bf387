import Fairness
import NIOCore

extension HTTPConnection {
    /// Closes when everything written has left.
    ///
    /// - Parameter lingers: input may still be arriving. To close with it unread would reset the connection, and the client would
    ///   lose the response (RFC 9112, section 9.6): so only the outgoing side is closed, and input is discarded for a while.
    func closeAfterFlush(lingers: Bool) {
        guard phase != .closed, let context else { return }
        phase = .closing
        deadline = loop.deadline(after: server.timeouts.sendWindow)
        let flushed = context.eventLoop.makePromise(of: Void.self)
        input.write(ByteBuffer(), promise: flushed)
        input.flush()
        flushed.futureResult.assumeIsolated().whenComplete { _ in
            guard self.phase == .closing else { return }
            if lingers {
                self.linger()
            } else {
                self.closeNow()
            }
        }
    }

    private func linger() {
        phase = .lingering
        deadline = loop.deadline(after: server.timeouts.linger)
        if !isSecure {
            context?.close(mode: .output, promise: nil)
        }
        readIfWanted()
    }

    func closeNow() {
        context?.close(promise: nil)
    }

    /// Closes a connection without a request, once the last response has left it.
    func leave() {
        if phase == .awaitingHead, !input.hasHeadBegun { closeSilent() }
    }

    /// The next response says `Connection: close`. Closing an idle connection now could cut off a request that is on its way.
    func sendAway() {}

    func cutOff() { closeNow() }

    func checkTimeouts(now: NIODeadline) {
        // What is held for a client that finds no room is what keeps its other requests waiting.
        let isHurried = !share.hasRoom(for: .piece)
        if isReadTooSlowly(now: now, isHurried: isHurried) || isHurried && waitsBehindBacklog(now: now) {
            loop.counters.timeouts.increment()
            closeNow()
            return
        }
        switch phase {
        case .awaitingHead:
            guard now >= deadline else { return }
            guard addressShare.hasRoom(for: .request) else {
                // The client cannot be blamed for what the server does not read.
                deadline = loop.deadline(after: server.timeouts.head)
                return
            }
            if isHeadTimed {
                loop.counters.timeouts.increment()
                refuse(.headTimeout)
            } else {
                closeSilent()
            }
        case .collecting:
            guard isBodyTooSlow(now: now, isHurried: isHurried) else { return }
            loop.counters.timeouts.increment()
            refuse(.headTimeout)
        case .responding:
            // An upload with memory of its own is read even in a full share, and others may be waiting for that memory.
            let hasRoom = !isHurried || exchange.keepsMemory && exchange.body?.hasReader == true
            let isReserved = exchange.reservedByteCount > 0
            let isRead = isReserved || hasRoom && exchange.reservation == nil
            guard isRead, exchange.body?.wantsInput(limits: server.limits) == true else {
                // Nor here.
                bodyWindow = HTTPByteWindow(start: now, byteCount: 0)
                return
            }
            guard isBodyTooSlow(now: now, isHurried: isHurried && isReserved) else { return }
            loop.counters.timeouts.increment()
            exchange.keepsAlive = false
            exchange.body?.fail(.timedOut)
        case .draining, .closing, .lingering:
            guard now >= deadline, sendWindow == nil else { return }
            closeNow()
        case .closed:
            break
        }
    }

    /// Pipelined requests hold room until the response before them is complete. Enough of them would keep all responses waiting.
    /// A few small ones are not worth closing for.
    private func waitsBehindBacklog(now: NIODeadline) -> Bool {
        exchange.writer != nil && input.heldByteCount > 4 << 10 && input.unsentByteCount == 0
            && now - exchange.pieceStart >= TimeAmount(server.timeouts.sendWindow / server.timeouts.hurriedWindowDivisor)
    }

    /// The client reads less than the least rate of what waits for it.
    private func isReadTooSlowly(now: NIODeadline, isHurried: Bool) -> Bool {
        guard input.unsentByteCount > 0 else {
            sendWindow = nil
            return false
        }
        let length = isHurried ? server.timeouts.sendWindow / server.timeouts.hurriedWindowDivisor : server.timeouts.sendWindow
        if let sendWindow, now - sendWindow.start < TimeAmount(pauseMax ?? length) { return false }
        guard let unsent = try? context?.channel.syncOptions?.getOption(.bufferedWritableBytes) else { return false }
        let sentByteCount = input.writtenByteCount - unsent
        defer { sendWindow = HTTPByteWindow(start: now, byteCount: sentByteCount) }
        guard let sendWindow else { return false }
        return sentByteCount - sendWindow.byteCount < server.timeouts.sentByteCountMin
    }

    /// - Parameter isHurried: what is counted for the body keeps others waiting: all of it must come within the short window.
    private func isBodyTooSlow(now: NIODeadline, isHurried: Bool) -> Bool {
        let hurriedWindow = TimeAmount(server.timeouts.bodyWindow / server.timeouts.hurriedWindowDivisor)
        if isHurried, now - bodyWindow.start >= hurriedWindow { return true }
        guard now - bodyWindow.start >= TimeAmount(pauseMax ?? server.timeouts.bodyWindow) else { return false }
        let isTooSlow = bodyWindow.byteCount < server.timeouts.bodyByteCountMin
        bodyWindow = HTTPByteWindow(start: now, byteCount: 0)
        return isTooSlow
    }
}
