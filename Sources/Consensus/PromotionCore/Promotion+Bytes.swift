import MetadataState
import Raft
package import ReplicaCore

/// The parts of calls, of their answers and of the identity file (docs/formats/promotion.md).
extension [UInt8] {
    package mutating func append(standing: Standing) {
        switch standing {
        case .ordinary: self += [0]
        case .frozen(let survivors, let end):
            self += [1]
            append(survivors)
            append(end: end)
        case .founding(let succession):
            self += [2]
            append(succession: succession)
        case .following(let departure):
            self += [3]
            append(departure: departure)
        case .returning(let departure, let survivors):
            self += [4]
            append(departure: departure)
            append(survivors)
        case .superseded(let successor):
            self += [5]
            appendLittleEndian(successor.rawValue)
        }
    }

    package mutating func append(ignored: [ClusterID]) {
        appendLittleEndian(UInt16(ignored.count))
        for cluster in ignored { appendLittleEndian(cluster.rawValue) }
    }

    mutating func append(successions: [Succession]) {
        appendLittleEndian(UInt16(successions.count))
        for succession in successions { append(succession: succession) }
    }

    mutating func append(report: MemberReport) {
        append(report.identity)
        append(ifKnown: report.cluster?.rawValue)
        append(standing: report.standing)
        appendLittleEndian(report.version.rawValue)
        append(end: report.end)
        appendLittleEndian(report.applied.rawValue)
        append(report.configuration)
        self += [report.isChangingMembers ? 1 : 0, report.isDamaged ? 1 : 0]
        append(report.members)
        append(report.readers)
        append(ifKnown: report.leader?.rawValue)
        append(ifKnown: report.lagMilliseconds)
        append(successions: report.successions)
        self += [report.isTentative ? 1 : 0]
        append(ignored: report.ignored)
    }

    mutating func append(fullReport report: MemberReport) {
        append(report: report)
        append(epoch: report.epoch)
        append(fence: report.fence)
        appendLittleEndian(report.lacks)
        append(ifKnown: report.silenceMilliseconds)
    }

    package mutating func append(fence: Fence) {
        for mandate in [fence.served, fence.decided] {
            append(ifKnown: mandate?.cluster.rawValue)
            if let mandate { append(epoch: mandate.epoch) }
        }
    }

    mutating func append(loss: PromotionLoss) {
        append(ifKnown: loss.lastEntryMilliseconds)
        append(ifKnown: loss.skippedRestore?.rawValue)
        appendLittleEndian(loss.bodyCount)
        appendLittleEndian(loss.objectCount)
        appendLittleEndian(UInt16(loss.objects.count))
        for object in loss.objects {
            appendBlob([UInt8](object.bucket.utf8))
            appendBlob(object.key.bytes)
            let (code, position, number): (UInt8, CommitPosition?, UInt16) =
                switch object.kind {
                case .version(.null): (0, nil, 0)
                case .version(.version(let position)): (1, position, 0)
                case .part(let upload, let number): (2, upload.position, number)
                }
            append(code)
            appendLittleEndian(position?.index ?? 0)
            appendLittleEndian(position?.offset ?? 0)
            appendLittleEndian(number)
            appendLittleEndian(object.size)
            appendLittleEndian(object.modifiedMilliseconds)
        }
    }

    private mutating func append(ifKnown number: UInt64?) {
        self += [number == nil ? 0 : 1]
        if let number { appendLittleEndian(number) }
    }

    private mutating func append(end: LogEnd) {
        appendLittleEndian(end.term.rawValue)
        appendLittleEndian(end.index.rawValue)
    }

    private mutating func append(succession: Succession) {
        appendLittleEndian(succession.predecessor.rawValue)
        appendLittleEndian(succession.successor.rawValue)
        append(end: succession.fork)
        appendLittleEndian(succession.committed.rawValue)
        appendLittleEndian(succession.founder.rawValue)
        append(succession.survivors)
    }

    private mutating func append(departure: Standing.Departure) {
        append(succession: departure.succession)
        self += [departure.end == nil ? 0 : 1]
        if let end = departure.end { append(end: end) }
        appendLittleEndian(departure.start)
    }
}

extension BytesReader {
    static let promotionTextByteCountMax = 4096

    package mutating func readStanding() throws(DecodingFault) -> Standing {
        switch try readUInt8() {
        case 0: return .ordinary
        case 1: return .frozen(survivors: try readSurvivors(), end: try readEnd())
        case 2: return .founding(try readSuccession())
        case 3: return .following(try readDeparture())
        case 4: return .returning(try readDeparture(), survivors: try readSurvivors())
        case 5: return .superseded(by: ClusterID(try readUInt64()))
        case let code: throw .unknownCode(field: "standing", code: UInt64(code))
        }
    }

    package mutating func readIgnored() throws(DecodingFault) -> [ClusterID] {
        var ignored: [ClusterID] = []
        for _ in 0..<(try readCount16("ignored", max: Topology.predecessorCountMax)) {
            ignored.append(ClusterID(try readUInt64()))
        }
        return ignored
    }

    mutating func readSurvivors() throws(DecodingFault) -> [Member] { try readMembers(max: MembershipLimits.listCountMax) }

    mutating func readSuccessions() throws(DecodingFault) -> [Succession] {
        var successions: [Succession] = []
        for _ in 0..<(try readCount16("successions", max: Topology.predecessorCountMax)) {
            successions.append(try readSuccession())
        }
        return successions
    }

    mutating func readMemberReport() throws(DecodingFault) -> MemberReport {
        var report = MemberReport(try readIdentity("node"), cluster: try readIfKnown("cluster").map { ClusterID($0) })
        report.standing = try readStanding()
        report.version = ClusterVersion(try readUInt32())
        report.end = try readEnd()
        report.applied = try readIndex("applied")
        report.configuration = try readConfiguration()
        report.isChangingMembers = try readBool("is changing members")
        report.isDamaged = try readBool("is damaged")
        report.members = try readMembers(max: MembershipLimits.memberCountMax)
        report.readers = try readNodes("readers", max: MembershipLimits.memberCountMax)
        if try readBool("leader") { report.leader = try readNode("leader") }
        report.lagMilliseconds = try readIfKnown("lag")
        report.successions = try readSuccessions()
        report.isTentative = try readBool("is tentative")
        report.ignored = try readIgnored()
        return report
    }

    mutating func readFullReport() throws(DecodingFault) -> MemberReport {
        var report = try readMemberReport()
        report.epoch = try readEpoch()
        report.fence = try readFence()
        report.lacks = try readUInt32()
        report.silenceMilliseconds = try readIfKnown("silence")
        return report
    }

    package mutating func readFence() throws(DecodingFault) -> Fence {
        Fence(served: try readMandate("served"), decided: try readMandate("decided"))
    }

    private mutating func readMandate(_ field: String) throws(DecodingFault) -> Mandate? {
        guard let cluster = try readIfKnown(field) else { return nil }
        return Mandate(ClusterID(cluster), epoch: try readEpoch())
    }

    mutating func readLoss() throws(DecodingFault) -> PromotionLoss {
        var loss = PromotionLoss()
        loss.lastEntryMilliseconds = try readIfKnown("last entry")
        if try readBool("skipped restore") { loss.skippedRestore = try readIndex("skipped restore") }
        loss.bodyCount = try readUInt64()
        loss.objectCount = try readUInt64()
        for _ in 0..<(try readCount16("objects", max: PromotionLoss.listedCountMax)) {
            let bucket = try readPromotionText("bucket")
            let bytes = try readBlob("key", max: ObjectKey.byteCountMax)
            guard let key = try? ObjectKey(bytes) else { throw .invalid(field: "key") }
            let code = try readUInt8()
            let position = CommitPosition(index: try readUInt64(), offset: try readUInt32())
            let kinds: [LostObject.Kind] = [
                .version(.null), .version(.version(position)), .part(UploadID(position: position), number: try readUInt16()),
            ]
            guard code < kinds.count else { throw .unknownCode(field: "kind", code: UInt64(code)) }
            loss.objects.append(
                LostObject(
                    bucket: bucket, key: key, kind: kinds[Int(code)], size: try readUInt64(),
                    modifiedMilliseconds: try readUInt64()))
        }
        return loss
    }

    mutating func readPromotionText(_ field: String) throws(DecodingFault) -> String {
        String(decoding: try readBlob(field, max: Self.promotionTextByteCountMax), as: UTF8.self)
    }

    private mutating func readIfKnown(_ field: String) throws(DecodingFault) -> UInt64? {
        try readBool(field) ? try readUInt64() : nil
    }

    private mutating func readEnd() throws(DecodingFault) -> LogEnd {
        LogEnd(term: try readTerm(), index: try readIndex("end"))
    }

    private mutating func readSuccession() throws(DecodingFault) -> Succession {
        Succession(
            predecessor: ClusterID(try readUInt64()), successor: ClusterID(try readUInt64()), fork: try readEnd(),
            committed: try readIndex("committed"), founder: try readNode("founder"), survivors: try readSurvivors())
    }

    private mutating func readDeparture() throws(DecodingFault) -> Standing.Departure {
        Standing.Departure(try readSuccession(), end: try readBool("has end") ? try readEnd() : nil, start: try readUInt64())
    }
}
