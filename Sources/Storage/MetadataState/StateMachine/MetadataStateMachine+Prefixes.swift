import KeyValueStore

extension MetadataStateMachine {
    @inline(never)
    mutating func checkEmpty(
        _ request: CheckEmpty, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        spent.checkCount += 1
        guard spent.checkCount <= CheckEmpty.countMax else {
            throw .refused(.limitExceeded, "a transaction can check at most 16 prefixes")
        }
        let countMax = CheckEmpty.hiddenKeyCountMax - spent.hiddenKeyCount
        let count = try requireEmpty(request.prefix, except: nil, passing: countMax, bucket, writer)
        spent.hiddenKeyCount += count
        return .done
    }

    /// Refuses if an object has the prefix. Each key costs one seek, however many versions it has.
    /// - Returns: the number of keys passed, which is at most `countMax`.
    @discardableResult
    func requireEmpty(
        _ prefix: [UInt8], except key: ObjectKey?, passing countMax: Int, _ bucket: BucketView,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> Int {
        let (start, end) = (KeySchema.lowerBound(bucket.id, prefix: prefix), KeySchema.upperBound(bucket.id, prefix: prefix))
        let pastOwn = key.map { KeySchema.past(bucket.id, $0.bytes) }
        var count = 0
        try writer.survey(KeySchema.objects, from: start, to: end, VersionRecordHead.decode) {
            (found, head) throws(ApplyStop) in
            var past = Array(found.dropLast(KeySchema.positionByteCount))
            guard past.popLast() == KeySchema.terminator else { throw .damaged("VersionRecord", "its key is malformed") }
            past.append(KeySchema.pastTerminator)
            guard head.isDeleteMarker || past == pastOwn else { throw .refused(.prefixHasOthers) }
            count += 1
            if count > countMax { throw .refused(.limitExceeded, "Too many deleted keys have the prefix.") }
            return .seek(past)
        }
        return count
    }
}
