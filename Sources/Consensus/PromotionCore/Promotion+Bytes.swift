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
        appendList(ignored, count: .bits16) { $0.appendLittleEndian($1.rawValue) }
    }

    mutating func append(successions: [Succession]) {
        appendList(successions, count: .bits16) { $0.append(succession: $1) }
    }

    mutating func append(report: MemberReport) {
        append(report.identity)
        appendOptional(report.cluster?.rawValue)
        append(standing: report.standing)
        appendLittleEndian(report.version.rawValue)
        append(end: report.end)
        appendLittleEndian(report.applied.rawValue)
        append(report.configuration)
        appendFlag(report.isChangingMembers)
        appendFlag(report.isDamaged)
        append(report.members)
        append(report.readers)
        appendOptional(report.leader?.rawValue)
        appendOptional(report.lagMilliseconds)
        append(successions: report.successions)
        appendFlag(report.isTentative)
        append(ignored: report.ignored)
    }

    mutating func append(fullReport report: MemberReport) {
        append(report: report)
        append(epoch: report.epoch)
        append(fence: report.fence)
        appendLittleEndian(report.lacks)
        appendOptional(report.silenceMilliseconds)
    }

    package mutating func append(fence: Fence) {
        for mandate in [fence.served, fence.decided] {
            appendOptional(mandate) { bytes, mandate in
                bytes.appendLittleEndian(mandate.cluster.rawValue)
                bytes.append(epoch: mandate.epoch)
            }
        }
    }

    mutating func append(loss: PromotionLoss) {
        appendOptional(loss.lastEntryMilliseconds)
        appendOptional(loss.skippedRestore?.rawValue)
        appendLittleEndian(loss.bodyCount)
        appendLittleEndian(loss.objectCount)
        appendList(loss.objects, count: .bits16) { $0.append(lost: $1) }
    }

    private mutating func append(lost object: LostObject) {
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
        appendOptional(departure.end) { $0.append(end: $1) }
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
        try readList("ignored", count: .bits16, max: Topology.predecessorCountMax) { try ClusterID($0.readUInt64()) }
    }

    mutating func readSurvivors() throws(DecodingFault) -> [Member] { try readMembers(max: MembershipLimits.listCountMax) }

    mutating func readSuccessions() throws(DecodingFault) -> [Succession] {
        try readList("successions", count: .bits16, max: Topology.predecessorCountMax) { try $0.readSuccession() }
    }

    mutating func readMemberReport() throws(DecodingFault) -> MemberReport {
        var report = MemberReport(
            try readIdentity("node"), cluster: try readOptional("cluster") { try ClusterID($0.readUInt64()) })
        report.standing = try readStanding()
        report.version = ClusterVersion(try readUInt32())
        report.end = try readEnd()
        report.applied = try readIndex("applied")
        report.configuration = try readConfiguration()
        report.isChangingMembers = try readBool("is changing members")
        report.isDamaged = try readBool("is damaged")
        report.members = try readMembers(max: MembershipLimits.memberCountMax)
        report.readers = try readNodes("readers", max: MembershipLimits.memberCountMax)
        report.leader = try readOptional("leader") { try $0.readNode("leader") }
        report.lagMilliseconds = try readOptional("lag") { try $0.readUInt64() }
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
        report.silenceMilliseconds = try readOptional("silence") { try $0.readUInt64() }
        return report
    }

    package mutating func readFence() throws(DecodingFault) -> Fence {
        Fence(served: try readMandate("served"), decided: try readMandate("decided"))
    }

    private mutating func readMandate(_ field: String) throws(DecodingFault) -> Mandate? {
        try readOptional(field) { try Mandate(ClusterID($0.readUInt64()), epoch: $0.readEpoch()) }
    }

    mutating func readLoss() throws(DecodingFault) -> PromotionLoss {
        var loss = PromotionLoss()
        loss.lastEntryMilliseconds = try readOptional("last entry") { try $0.readUInt64() }
        loss.skippedRestore = try readOptional("skipped restore") { try $0.readIndex("skipped restore") }
        loss.bodyCount = try readUInt64()
        loss.objectCount = try readUInt64()
        loss.objects = try readList("objects", count: .bits16, max: PromotionLoss.listedCountMax) { try $0.readLostObject() }
        return loss
    }

    private mutating func readLostObject() throws(DecodingFault) -> LostObject {
        let bucket = try readPromotionText("bucket")
        let bytes = try readBlob("key", max: ObjectKey.byteCountMax)
        guard let key = try? ObjectKey(bytes) else { throw .invalid(field: "key") }
        let code = try readUInt8()
        let position = CommitPosition(index: try readUInt64(), offset: try readUInt32())
        let kinds: [LostObject.Kind] = [
            .version(.null), .version(.version(position)), .part(UploadID(position: position), number: try readUInt16()),
        ]
        guard code < kinds.count else { throw .unknownCode(field: "kind", code: UInt64(code)) }
        return try LostObject(
            bucket: bucket, key: key, kind: kinds[Int(code)], size: readUInt64(), modifiedMilliseconds: readUInt64())
    }

    mutating func readPromotionText(_ field: String) throws(DecodingFault) -> String {
        String(decoding: try readBlob(field, max: Self.promotionTextByteCountMax), as: UTF8.self)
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
        try Standing.Departure(readSuccession(), end: readOptional("has end") { try $0.readEnd() }, start: readUInt64())
    }
}
