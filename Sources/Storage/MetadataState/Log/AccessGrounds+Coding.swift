extension AccessGrounds {
    func encode(to encoder: inout OperationEncoder) {
        encoder.writeInteger(UInt32(lists.reduce(0) { $0 + $1.count }))
        for record in lists.joined() {
            encoder.write(record.key)
            encoder.writeInteger(record.fingerprint)
        }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        var records: [Record] = []
        for _ in 0..<(try decoder.readCount(elementByteCountMin: 12)) {
            try records.append(Record(key: decoder.readText(), fingerprint: decoder.readUInt64()))
        }
        self.init(records)
    }
}
