import MetadataState
package import Raft
package import ReplicaCore

/// What one node asks of another in a promotion (docs/formats/promotion.md). Each call may be repeated.
package enum PromotionCall: Hashable, Sendable {
    /// Tells the news, and asks for a full report.
    case exchange(News)
    /// A step of the promotion of that cluster with those survivors. `found` fails unless it can keep the log through that entry.
    case step(Step, of: ClusterID, survivors: [Member], keeping: LogIndex)
    /// `rejoin` asks that cluster to commit the epoch. This is a call between peers, so a join token alone moves no epoch.
    case raise(Epoch, of: ClusterID)

    package enum Step: UInt8, Hashable, Sendable, CaseIterable {
        /// Find out what would be lost, and change nothing.
        case rehearse = 1
        case freeze = 2
        case found = 3
        case recall = 4
        /// A frozen survivor joins the tentative cluster.
        case follow = 5
        /// The founder gives the first vote, which makes the promotion final.
        case confirm = 6
        /// Like `found`, but the operator accepts that the outside stores cannot take its claim.
        case foundWithoutClaim = 7
    }

    static let layoutVersion: UInt8 = 1

    package func encoded() -> [UInt8] {
        var bytes = [Self.layoutVersion]
        switch self {
        case .exchange(let news):
            bytes += [4]
            bytes.append(fence: news.fence)
            bytes.append(epoch: news.epoch)
            bytes.append(successions: news.successions)
        case .step(let step, let cluster, let survivors, let last):
            bytes += [3, step.rawValue]
            bytes.appendLittleEndian(cluster.rawValue)
            bytes.append(survivors)
            bytes.appendLittleEndian(last.rawValue)
        case .raise(let epoch, let cluster):
            bytes += [9]
            bytes.append(epoch: epoch)
            bytes.appendLittleEndian(cluster.rawValue)
        }
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(DecodingFault) {
        var reader = BytesReader(bytes)
        try reader.readVersion(Self.layoutVersion)
        switch try reader.readUInt8() {
        case 3:
            self = .step(
                try reader.readCode("step"), of: ClusterID(try reader.readUInt64()), survivors: try reader.readSurvivors(),
                keeping: try reader.readIndex("keeping"))
        case 4:
            self = .exchange(try News(reader.readFence(), epoch: reader.readEpoch(), successions: reader.readSuccessions()))
        case 9: self = .raise(try reader.readEpoch(), of: ClusterID(try reader.readUInt64()))
        case let code: throw .unknownCode(field: "call", code: UInt64(code))
        }
        try reader.expectEnd()
    }
}

package enum PromotionAnswer: Hashable, Sendable {
    /// As the node is after the call.
    case fullReport(MemberReport)
    /// A step or `raise` is done. The report lacks the epoch and the fields after it.
    case report(MemberReport)
    case loss(PromotionLoss)
    /// The step does not fit what the node is doing now.
    case busy
    case failed(String)

    package var report: MemberReport? {
        switch self {
        case .report(let report), .fullReport(let report): report
        case .loss, .busy, .failed: nil
        }
    }

    package func encoded() -> [UInt8] {
        var bytes = [PromotionCall.layoutVersion]
        switch self {
        case .report(let report):
            bytes += [1]
            bytes.append(report: report)
        case .fullReport(let report):
            bytes += [5]
            bytes.append(fullReport: report)
        case .loss(let loss):
            bytes += [2]
            bytes.append(loss: loss)
        case .busy: bytes += [3]
        case .failed(let reason):
            bytes += [4]
            bytes.appendBlob(Array(reason.utf8.prefix(BytesReader.promotionTextByteCountMax)))
        }
        return bytes
    }

    package init(decoding bytes: [UInt8]) throws(DecodingFault) {
        var reader = BytesReader(bytes)
        try reader.readVersion(PromotionCall.layoutVersion)
        switch try reader.readUInt8() {
        case 1: self = .report(try reader.readMemberReport())
        case 2: self = .loss(try reader.readLoss())
        case 3: self = .busy
        case 4: self = .failed(try reader.readPromotionText("reason"))
        case 5: self = .fullReport(try reader.readFullReport())
        case let code: throw .unknownCode(field: "answer", code: UInt64(code))
        }
        try reader.expectEnd()
    }
}
