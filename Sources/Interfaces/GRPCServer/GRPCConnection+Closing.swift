import Fairness
import HTTP1Server
import NIOCore

extension GRPCConnection {
    /// Tells the client to leave. It may have begun calls that have not arrived: they are answered, too, until it has answered the PING behind
    /// the GOAWAY (RFC 9113, section 6.8).
    func leave() {
        switch phase {
        case .opening: leaveAtOnce()
        case .open:
            phase = .leaving
            deadline = loop.deadline(after: server.timeouts.leaving)
            session.announceClosing()
            flushSoon()
            endEndlessCalls()
        case .leaving, .left, .closed: break
        }
    }

    private func endEndlessCalls() {
        for call in Array(calls.values) where call.method?.isEndless == true { end(call, .stopping) }
    }

    func sendAway() { if phase == .open { leave() } }

    func receiveFarewell() {
        guard phase == .leaving else { return }
        endEndlessCalls()
        hasHeardFarewell = true
        if calls.isEmpty { sayGoodbye() }
    }

    /// There is no call left.
    func fallSilent() {
        guard phase != .closed else { return }
        place.fallSilent(at: loop.now)
        switch phase {
        case .leaving: if hasHeardFarewell { sayGoodbye() }
        case .open: deadline = loop.deadline(after: server.timeouts.idle)
        case .opening, .left, .closed: break
        }
    }

    /// The client closes the connection. If the server did, the client could lose the last response to a reset (RFC 9112, section 9.6).
    private func sayGoodbye() {
        phase = .left
        isDroppingInput = true
        deadline = loop.deadline(after: server.timeouts.linger)
        session.goAway(after: lastCallID)
        flushSoon()
    }

    func leaveAtOnce() {
        flush()
        if phase == .open {
            session.close(.noError)
            flush()
        }
        closeNow()
    }

    func closeNow() {
        isDroppingInput = true
        context?.close(promise: nil)
    }

    func cutOff() {
        for call in Array(calls.values) { end(call, call.phase == .receiving ? .stopping : .interrupted) }
        flush()
        closeNow()
    }

    func checkTimeouts(now: NIODeadline) {
        let timeouts = server.timeouts
        if let unwritableSince, now - unwritableSince >= TimeAmount(timeouts.send) { return closeForTimeout() }
        guard !calls.isEmpty else {
            guard now >= deadline else { return }
            switch phase {
            case .open: leave()
            case .opening: closeForTimeout()
            case .leaving, .left, .closed: closeNow()
            }
            return
        }
        if now - lastInput >= TimeAmount(timeouts.silence) {
            guard !isAwaitingLife else { return closeForTimeout() }
            isAwaitingLife = true
            lastInput = now
            session.askForSignOfLife()
            flushSoon()
        }
        for call in Array(calls.values) {
            if call.phase == .receiving {
                // The client cannot be blamed for what it may not send.
                if isAwaitingRoom(call) { call.start = now }
                if let deadline = call.context.deadline, deadline <= now {
                    end(call, .deadlineExceeded)
                } else if now - call.start >= TimeAmount(timeouts.message) {
                    end(call, GRPCStatus(.deadlineExceeded, "The message did not arrive in time."))
                }
            } else if call.phase == .running, call.method?.isUpload == true {
                checkTimeout(ofUpload: call, now: now)
            }
            if call.unsentByteCount > 0, now - call.lastSent >= TimeAmount(timeouts.send) {
                loop.counters.timeouts.increment()
                session.reset(call.id, .cancel)
                flushSoon()
            }
        }
    }

    /// An upload may pause for as long as the memory that it holds is not short.
    private func checkTimeout(ofUpload call: GRPCCall, now: NIODeadline) {
        // Uploads whose windows have grown could otherwise wait for each other's room forever.
        if call.reader == nil || isAwaitingRoom(call) && call.aheadByteCount == 0 { call.start = now }
        guard now - call.start >= TimeAmount(server.timeouts.message) else { return }
        let holdsMessages = call.reservedByteCount + call.aheadByteCount > 0
        if call.share.transfers.hasRoom(for: .piece), !holdsMessages || call.share.messages.hasRoom(for: .piece) { return }
        loop.counters.timeouts.increment()
        end(call, GRPCStatus(.deadlineExceeded, "The upload sent nothing for too long, and its memory is needed."))
    }

    private func closeForTimeout() {
        loop.counters.timeouts.increment()
        closeNow()
    }
}

extension GRPCStatus {
    fileprivate static let stopping = GRPCStatus(.unavailable, "The server is stopping.")
    /// Clients repeat what is UNAVAILABLE by themselves, and the handler may have done its work.
    fileprivate static let interrupted = GRPCStatus(.unknown, "The server stopped before the call completed.")
}
