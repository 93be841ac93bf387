import Migration
import NIOHTTP1
import S3Requests
import TextFormats

extension BucketCopy {
    private static let copiedSettings = ["tagging", "cors", "publicAccessBlock"]
    /// Which the service does not have, or which name things of the source.
    private static let otherSettings = ["replication", "notification", "website", "logging"]

    /// Makes the bucket. - Returns: whether the source has versions.
    func prepare(_ bucket: String, isNew: Bool) async throws -> Bool {
        var status = try await source.versioning(of: bucket)
        // One wrong answer would leave all noncurrent versions behind.
        if status.isEmpty { status = try await source.versioning(of: bucket) }
        do { if isNew { try await target.send(.init(method: .PUT, bucket: bucket)) } } catch let error as MigrationError
            where error.code == "BucketAlreadyOwnedByYou"
        {}
        if status.isEmpty { return false }
        if try await target.versioning(of: bucket) != "Enabled" {
            let document = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
            try await target.send(.init(method: .PUT, bucket: bucket, query: ["versioning": ""], body: Array(document.utf8)))
        }
        if status != "Enabled" {
            log.remark(bucket, "versioning was enabled here to copy the versions: suspend it when the copy is complete")
        }
        return true
    }

    /// Those that do not affect the copy. What the bucket has here stays.
    /// - Parameter isInUse: what it lacks, a client may have removed.
    func copySettings(of bucket: String, isInUse: Bool) async {
        for name in Self.copiedSettings {
            await log.attempt("\(bucket)?\(name)") {
                let ours = try await target.setting(name, of: bucket)
                guard let theirs = try await source.confirmedSetting(name, of: bucket) else { return }
                if ours == nil, !isInUse {
                    try await target.put(name, theirs, of: bucket)
                } else if ours.map(Self.meaning) != Self.meaning(of: theirs) {
                    log.remark("\(bucket)?\(name)", "it differs from the existing setting, which is kept")
                }
            }
        }
        for name in Self.otherSettings {
            await log.attempt("\(bucket)?\(name)") {
                guard let theirs = try await source.setting(name, of: bucket), !Self.meaning(of: theirs).isEmpty else { return }
                log.remark("\(bucket)?\(name)", "this setting is not copied")
            }
        }
        await log.attempt("\(bucket)?acl") {
            guard let list = try await source.setting("acl", of: bucket) else { return }
            let grants = try XMLReader.read(list).child("AccessControlList")?.children ?? []
            if grants.count > 1 { log.remark("\(bucket)?acl", "this setting is not copied") }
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

    func put(_ name: String, _ document: [UInt8], of bucket: String) async throws {
        try await send(.init(method: .PUT, bucket: bucket, query: [name: ""], body: document))
    }
}
