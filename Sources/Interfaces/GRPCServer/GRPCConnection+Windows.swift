import Fairness
import HTTP1Server

/// Decides how much a client may send on each stream. Whatever it may send is counted first (docs/internals/memory.md).
extension GRPCConnection {
    /// Lets the client send more of a stream when half of what it may is used up, and all of a message that has begun.
    func refillWindow(of call: GRPCCall) {
        guard !call.hasInputEnded, call.phase != .ended, let window = session.window(of: call.id) else { return }
        let streamWindow = server.limits.streamWindowByteCount
        let messageByteCount = call.input.nextByteCount ?? 0
        // It is refused when it is read.
        guard messageByteCount <= server.limits.messageByteCountMax + GRPCMessageDecoder.prefixByteCount else { return }
        if isAwaitingRoom(call) {
            if !findsRoom(for: messageByteCount, of: call) {
                // An upload must not wait for room that its own window holds.
                guard call.aheadByteCount >= messageByteCount else {
                    let promisedByteCount = max(0, call.input.unreadByteCount + window - streamWindow)
                    if call.aheadByteCount > promisedByteCount { moveAhead(call, by: promisedByteCount - call.aheadByteCount) }
                    return
                }
                moveAhead(call, by: -messageByteCount)
            }
            call.reservedByteCount += messageByteCount
            reservedByteCount += messageByteCount
        }
        let pendingByteCount = call.input.unreadByteCount + window
        let baseByteCount = max(streamWindow, messageByteCount)
        if call.method?.isUpload == true { adjustAhead(of: call, promisedByteCount: max(0, pendingByteCount - baseByteCount)) }
        let missing = baseByteCount + call.aheadByteCount - pendingByteCount
        guard missing >= streamWindow / 2 || pendingByteCount < messageByteCount else { return }
        session.widenWindow(of: call.id, by: missing)
        flushSoon()
    }

    /// While an upload's handler waits for the client, its window grows to three times what has arrived, so a distant client reaches
    /// its full speed within a few round trips. While its account is short of room, the window shrinks as the client uses it up.
    /// - Parameter promisedByteCount: the part of the growth that the client has used or may still use.
    private func adjustAhead(of call: GRPCCall, promisedByteCount: Int) {
        let (limits, share) = (server.limits, call.share.messages)
        guard share.hasRoom(for: .piece) else { return moveAhead(call, by: min(0, promisedByteCount - call.aheadByteCount)) }
        guard call.reader != nil else { return }
        let wantedByteCount = min(3 * call.outcome.receivedByteCount, limits.uploadAheadByteCountMax)
        let step = min(wantedByteCount - call.aheadByteCount, limits.heldByteCountMaxPerConnection - aheadByteCount)
        guard step >= limits.streamWindowByteCount else { return }
        // Growth must not be what makes room short.
        for byteCount in [step, limits.streamWindowByteCount] {
            moveAhead(call, by: byteCount)
            if share.hasRoom(for: .piece) { return }
            moveAhead(call, by: -byteCount)
        }
    }

    func moveAhead(_ call: GRPCCall, by byteCount: Int) {
        call.aheadByteCount += byteCount
        aheadByteCount += byteCount
    }

    /// A message has begun that is longer than the stream's window, and has no room yet.
    func isAwaitingRoom(_ call: GRPCCall) -> Bool {
        !call.hasRoomForNext && call.input.nextByteCount ?? 0 > server.limits.streamWindowByteCount
    }

    /// Gives back the room of the handler's message, or all of the call's.
    func release(_ byteCount: Int, of call: GRPCCall) {
        guard byteCount > 0 else { return }
        reservedByteCount -= byteCount
        call.reservedByteCount -= byteCount
        call.readByteCount = 0
    }
}
