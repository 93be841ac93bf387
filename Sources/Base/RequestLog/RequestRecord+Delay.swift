extension RequestRecord {
    /// The part of the duration that the size of the bodies does not explain, and the phase that has the largest share in it.
    var delay: (nanoseconds: UInt64, cause: String) {
        let byteCount = min(receivedByteCount, 1 << 50) + min(sentByteCount, 1 << 50)
        var (total, largest, cause) = (UInt64(0), UInt64(0), RequestLog.Phase.otherName)
        for phase in phases.isEmpty ? [PhaseTime(name: cause, nanoseconds: durationNanoseconds)] : phases {
            let excess = phase.nanoseconds - min(phase.nanoseconds, byteCount * phase.allowedNanosecondsPerByte)
            total += excess
            if excess > largest { (largest, cause) = (excess, phase.name) }
        }
        return (total, cause)
    }
}

extension PhaseTime {
    /// A client may be as slow as 1 MB/s, and each step in the server 10 MB/s.
    fileprivate var allowedNanosecondsPerByte: UInt64 {
        switch Phase.allCases.first(where: { $0.name == name }) {
        case .body?, .sending?: 1000
        case .share?, .disk?, .replication?, .outsideStore?, nil: 100
        case .keyService?, .quorum?, .applying?: 0
        }
    }
}
