import Foundation
import Migration
import NIOHTTP1
import S3Requests
import TextFormats

extension BucketCopy {
    private static let copiedSettings = ["tagging", "cors", "publicAccessBlock"]
    /// Which the service does not have, or which name things of the source.
    private static let otherSettings = ["replication", "notification", "website", "logging"]

    /// Those that do not affect the copy. What the bucket has here stays.
    /// - Parameter isInUse: what it lacks, a client may have removed.
    func copySettings(of bucket: String, isInUse: Bool, _ journal: CopyJournal) async {
        for name in Self.copiedSettings {
            await log.attempt("\(bucket)?\(name)") {
                guard let theirs = try await source.confirmedSetting(name, of: bucket) else { return }
                // It restricts policies and ACLs, which are not copied there. With it, Ceph 16 refuses every upload.
                if name == "publicAccessBlock", maker != .ours {
                    return log.remark("\(bucket)?\(name)", "this setting is not copied")
                }
                let ours = try await settingHere(name, of: bucket)
                if ours == nil, !isInUse {
                    try await offer(name, theirs, to: bucket)
                } else if ours.map(Self.meaning) != Self.meaning(of: theirs) {
                    if name == "publicAccessBlock", try ours.map(rules(ofBlock:)) == rules(ofBlock: lifted(theirs)),
                        try await journal.hasLiftedBlock()
                    {
                        return try await restore(block: theirs, of: bucket, journal)
                    }
                    log.remark("\(bucket)?\(name)", "it differs from the existing setting, which is kept")
                }
            }
        }
        for name in Self.otherSettings {
            await log.attempt("\(bucket)?\(name)") {
                guard let theirs = try await source.knownSetting(name, of: bucket), !Self.meaning(of: theirs).isEmpty else {
                    return
                }
                log.remark("\(bucket)?\(name)", "this setting is not copied")
            }
        }
        await log.attempt("\(bucket)?acl") {
            guard let list = try await source.setting("acl", of: bucket) else { return }
            let grants = try XMLReader.read(list).child("AccessControlList")?.children ?? []
            if grants.count > 1 { log.remark("\(bucket)?acl", "this setting is not copied") }
        }
    }

    func settingHere(_ name: String, of bucket: String) async throws -> [UInt8]? {
        isHere(bucket) ? try await target.knownSetting(name, of: bucket) : nil
    }

    /// - Parameter document: nil deletes the setting.
    func put(_ name: String, _ document: [UInt8]?, of bucket: String) async throws {
        try await change(
            .init(method: document == nil ? .DELETE : .PUT, bucket: bucket, query: [name: ""], body: document ?? []))
        // A store that does not know the setting may take the request for one that creates the bucket.
        if maker != .ours, !options.isDryRun, document != nil,
            try await settingHere(name, of: bucket).map(Self.meaning) ?? "" == ""
        {
            throw MigrationError("the destination accepts the setting, but does not keep it")
        }
        log.countInBucket { if !$0.settings.contains(name) { $0.settings.append(name) } }
    }

    /// For a setting that no copy depends on, and that another maker's store may not have.
    func offer(_ name: String, _ document: [UInt8], to bucket: String) async throws {
        do { try await put(name, document, of: bucket) } catch let error as MigrationError
            where maker != .ours && !error.isTransient
        {
            log.remark("\(bucket)?\(name)", "this setting is not copied: \(error)")
        }
    }

    /// The same for documents that differ only in layout and order. Empty if it says nothing.
    private static func meaning(of document: [UInt8]) -> String {
        func content(_ element: XMLElement) -> String {
            element.trimmedText
                + element.children.map { ($0.name, content($0)) }.filter { !$1.isEmpty }.map { "\($0)(\($1))" }.sorted()
                .joined()
        }
        return (try? XMLReader.read(document)).map(content) ?? PolicyText.meaning(of: document.text)
    }
}

extension S3Client {
    /// Empty if the bucket has never had versioning.
    func versioning(of bucket: String) async throws -> String {
        try await setting("versioning", of: bucket).flatMap { try XMLReader.read($0).value("Status") } ?? ""
    }

    /// Like `setting`, with the ways in which Ceph and Garage say that there is none.
    func knownSetting(_ name: String, of bucket: String) async throws -> [UInt8]? {
        let document: [UInt8]?
        do { document = try await setting(name, of: bucket) } catch let error as MigrationError
            where error.status == 404 && error.code.isEmpty && ["cors", "lifecycle"].contains(name)
        {
            // Garage's answer has no body, like that of a proxy that has lost its server. Only Garage also lacks policies.
            do { try await send(.init(bucket: bucket, query: ["policy": ""])) } catch let other as MigrationError
                where other.code == "NotImplemented"
            {
                return nil
            } catch {}
            throw error
        }
        guard let document, let root = try? XMLReader.read(document) else { return document }
        // A server that does not know the subresource lists the bucket instead.
        if root.name == "ListBucketResult" { return nil }
        guard root.name == "BlockPublicAccessBlockConfiguration" else { return document }
        // Ceph 16 has its own name for this document, and makes one up for a bucket without it.
        guard root.children.contains(where: { $0.trimmedText == "true" }) else { return nil }
        return Array(document.text.replacingOccurrences(of: root.name, with: "PublicAccessBlockConfiguration").utf8)
    }

    func confirmedSetting(_ name: String, of bucket: String) async throws -> [UInt8]? {
        try await confirmed { try await knownSetting(name, of: bucket) }
    }
}
