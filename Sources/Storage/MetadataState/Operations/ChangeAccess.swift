/// Changes access records, all or none. Fails with `.limitExceeded` beyond `AccessLimits`.
package struct ChangeAccess: Hashable, Sendable {
    /// The version of the records that the changes were made for. Where they have another by now, it fails with `.accessChanged`.
    package var expected: CommitPosition?
    /// At most `AccessLimits.changeCountMax`, each of another record.
    package var changes: [AccessChange]

    package init(expected: CommitPosition?, changes: [AccessChange]) {
        self.expected = expected
        self.changes = changes
    }
}

extension ChangeAccess: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .changeAccess(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        let byteCount = changes.reduce(0) { $0 + $1.key.utf8.count + ($1.value?.count ?? 0) }
        return OperationTraits(.changeAccess, needs: .accessRecords, body: nil, extraByteCount: byteCount)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(expected)
        encoder.writeInteger(UInt32(changes.count))
        for change in changes {
            encoder.write(change.key)
            encoder.write(change.value != nil)
            if let value = change.value { encoder.write(value.span) }
        }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        self.init(expected: try decoder.readOptionalPosition(), changes: [])
        for _ in 0..<(try decoder.readCount(elementByteCountMin: 5)) {
            try changes.append(AccessChange(key: decoder.readText(), value: decoder.readPresence() ? decoder.readBytes() : nil))
        }
    }
}
