import FileAccess
import MetadataState
import PromotionCore
import ReplicaCore
package import Replication
import TextFormats

/// The two files in which `rejoin` lists the lost changes (docs/troubleshooting/lost-writes.md).
package struct LostChangeList: Sendable {
    /// The files have all of them.
    private static let shownCountMax = 100

    /// Scripts may rely on this file's five columns, so the details have their own.
    package let path: String
    package let detailsPath: String
    package private(set) var count = 0
    package private(set) var firstLines: [String] = []
    /// Why the list may be incomplete or too long.
    package private(set) var doubts: [String] = []

    /// Writes the files. The caller holds the directory's lock. Blocks.
    init(of former: FormerMember, joining target: ClusterID, _ successions: [Succession], in directory: String) throws {
        let stem = "\(directory)/lost-changes-\(former.cluster)"
        (path, detailsPath) = ("\(stem).tsv", "\(stem).details")
        var (brief, detailed) = (try ListFile(path), try ListFile(detailsPath))
        defer { for file in [brief, detailed] { file.removePartial() } }
        do {
            let found = try former.listLostChanges(joining: target, successions) { change in
                let line = change.summary
                count += 1
                if count <= Self.shownCountMax { firstLines.append(line) }
                try brief.append(line)
                try detailed.append("\(line)\t\(change.particulars)")
            }
            doubts = found
        } catch let error as FileSystemError {
            throw error
        } catch let error as DataDirectoryLockError {
            throw error
        } catch {
            // Whatever took the site down may have damaged its metadata. Its bodies are still worth having.
            doubts = ["The list is incomplete, because the old metadata cannot be read: \(error)"]
        }
        try brief.finish()
        try detailed.finish()
        try POSIXFileSystem().synchronizeDirectory(directory)
    }
}

/// Gets its name only when it is whole.
private struct ListFile {
    private static let bufferByteCountMax = 1 << 20

    private let fileSystem = POSIXFileSystem()
    private let path: String
    private let file: any File
    private var buffer: [UInt8] = []
    private var offset: UInt64 = 0

    init(_ path: String) throws {
        self.path = path
        try fileSystem.removeAll("\(path).partial")
        file = try fileSystem.open("\(path).partial", .createNew)
    }

    mutating func append(_ line: String) throws {
        buffer += "\(line)\n".utf8
        guard buffer.count >= Self.bufferByteCountMax else { return }
        try file.write(buffer, at: offset)
        (buffer, offset) = ([], offset + UInt64(buffer.count))
    }

    func finish() throws {
        try file.write(buffer, at: offset)
        try file.synchronize()
        // A node can leave the same cluster again, after that was reinstated.
        if try fileSystem.exists(path) {
            var number = 1
            while try fileSystem.exists("\(path).\(number)") { number += 1 }
            try fileSystem.rename(path, to: "\(path).\(number)")
        }
        try fileSystem.rename(file.path, to: path)
    }

    func removePartial() { try? fileSystem.removeAll(file.path) }
}

extension LostChange {
    fileprivate var summary: String {
        let fields: [String] = [
            ISODate.text(milliseconds: record.timestamp), record.kind.name, record.bucket, PathEscape.encode(record.key),
            "\(record.size)",
        ]
        return fields.joined(separator: "\t")
    }

    /// The two further columns.
    package var particulars: String {
        let id = record.versionID.map { VersionID($0).description } ?? "-"
        return "\(id)\t" + (details + ["by=\(escaped(record.cause.actor))"]).joined(separator: " ")
    }

    private var details: [String] {
        switch request {
        case .setObjectLock(let request)?:
            switch request.setting {
            case .legalHold(let isOn): return ["legal-hold=\(isOn ? "ON" : "OFF")"]
            case .retention(let retention): return [Self.detail(retention)]
            }
        case .setObjectACL(let request)?: return ["acl=\(escaped(request.accessControlList))"]
        case .renameObject(let request)?: return ["renamed-from=\(PathEscape.encode(request.source.bytes))"] + lock
        case .setBucketVersioning(let request)?:
            return ["versioning=\(request.versioning == .enabled ? "Enabled" : "Suspended")"]
        case .setBucketTagging(let request)?: return [detail(request.tags)]
        case .setBucketDocument(let request)?: return ["\(request.kind.label)=\(request.bytes.isEmpty ? "removed" : "set")"]
        case .setBucketLock(let request)?:
            let period = request.defaultRetention.map { "\($0.mode.name),\($0.count)\($0.isInYears ? "y" : "d")" }
            return ["object-lock=Enabled", "default-retention=\(period ?? "none")"]
        case .createBucket(let request)?: return request.documents.kinds.map { "\($0.label)=set" }
        default: return recordedDetails
        }
    }

    /// What the feed and the state say without the log.
    private var recordedDetails: [String] {
        switch (record.kind, record.cause.means) {
        case (.objectCreated, _): (record.tags.isEmpty ? [] : [detail(record.tags)]) + lock
        case (.tagsChanged, _): [detail(record.tags)]
        case (.metadataChanged, .lock): ["lock=changed"] + lock
        case (.metadataChanged, _): ["metadata=replaced"]
        case (.accessControlListChanged, _): version.map { ["\(tense)acl=\(escaped($0.attributes.accessControlList))"] } ?? []
        case (.bucketChanged, _): ["setting=unknown"]
        case (_, .lifecycle): ["cause=lifecycle"]
        case (_, .lease): ["cause=lease"]
        default: []
        }
    }

    /// Marks a value that may be the work of a later change.
    private var tense: String { version?.revision == record.revision ? "" : "final-" }

    private var lock: [String] {
        guard let lock = version?.protection?.lock else { return [] }
        let parts: [String?] = [lock.legalHold.name.map { "legal-hold=\($0)" }, lock.retention.map { Self.detail($0) }]
        return parts.compactMap { $0 }.map { tense + $0 }
    }

    private static func detail(_ retention: Retention?) -> String {
        guard let retention else { return "retention=none" }
        return "retention=\(retention.mode.name),\(ISODate.text(milliseconds: retention.untilMilliseconds))"
    }

    private func detail(_ tags: [ResourceTag]) -> String {
        "tags=" + tags.map { "\(escaped($0.key))=\(escaped($0.value))" }.joined(separator: "&")
    }

    private func escaped(_ text: String) -> String { PathEscape.encode(Array(text.utf8)) }
}

extension BucketDocumentKind {
    fileprivate var label: String {
        switch self {
        case .policy: "policy"
        case .cors: "cors"
        case .publicAccessBlock: "public-access-block"
        case .accessControlList: "acl"
        case .ownershipControls: "ownership-controls"
        case .notification: "notification"
        case .lifecycle: "lifecycle"
        case .encryption: "encryption"
        case .readThrough: "read-through"
        }
    }
}
