extension RequestRecord {
    private static let clientNanosecondsPerByte: UInt64 = 1000
    private static let serverNanosecondsPerByte: UInt64 = 100

    /// The part of the duration that the size of the bodies does not explain. The client may take 1 s for each megabyte, and the
    /// server 0.1 s. Waits that do not grow with the size count in full.
    package var delayNanoseconds: UInt64 {
        func total(_ kinds: [RequestLog.Phase]) -> UInt64 {
            phases.filter { phase in kinds.contains { $0.name == phase.name } }.reduce(0) { $0 + $1.nanoseconds }
        }
        func excess(_ nanoseconds: UInt64, over allowed: UInt64) -> UInt64 { nanoseconds - min(nanoseconds, allowed) }

        let byteCount = min(receivedByteCount, 1 << 50) + min(sentByteCount, 1 << 50)
        let (client, fixed) = (total([.body, .sending]), total([.keyService, .quorum, .applying]))
        let server = excess(durationNanoseconds, over: client + fixed)
        return fixed + excess(client, over: byteCount * Self.clientNanosecondsPerByte)
            + excess(server, over: byteCount * Self.serverNanosecondsPerByte)
    }
}
