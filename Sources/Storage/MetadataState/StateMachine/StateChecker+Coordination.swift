extension StateChecker {
    static func isCoordination(_ key: [UInt8]) -> Bool {
        let prefixes = [
            KeySchema.leasePrefix, KeySchema.leaseCountPrefix, KeySchema.leasedPrefix, KeySchema.externalPrefix,
            KeySchema.releaseQueuePrefix, KeySchema.releasedPrefix, KeySchema.requestPrefix,
        ]
        return key == KeySchema.coordination || key == KeySchema.leaseClock || prefixes.contains { key.starts(with: $0) }
    }
}
