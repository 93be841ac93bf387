package import Engines
import TextFormats

extension S3OutsideStore {
    private typealias Verdict = (outcome: OutsideStoreCheck.Finding.Outcome, detail: String)

    private static let unseenRules =
        "a rule that expires objects would destroy bodies for good, and this server could not warn you: "
        + "allow the key s3:GetLifecycleConfiguration, or make sure that the bucket never has such a rule"

    package var withShortPages: any OutsideStore {
        var store = self
        store.pageKeyCountMax = 2
        return store
    }

    package func checkUploads() async throws(OutsideStoreError) -> [OutsideStoreCheck.Finding] {
        try [
            await finding("upload checksums") {
                guard let checksum = try await chooseChecksum() else {
                    return (.warning, "the store verifies none, so a damaged upload would be noticed only when it is read")
                }
                return (.passed, "the store verifies \(checksum.rawValue)")
            }
        ]
    }

    package func checkBucket() async throws(OutsideStoreError) -> [OutsideStoreCheck.Finding] {
        try [
            await finding("versioning") {
                switch try await setting("versioning")?.value("Status") {
                case "Enabled": return (.failed, "it is enabled, so deletions would free no space: use a bucket without it")
                case "Suspended": return (.warning, "it is suspended, so deletions may leave delete markers behind")
                default: return (.passed, "off")
                }
            },
            await finding("object lock") {
                guard try await setting("object-lock")?.value("ObjectLockEnabled") == "Enabled" else { return (.passed, "off") }
                return (.failed, "it is enabled, so segments could not be deleted: use a bucket without it")
            },
            await finding("lifecycle rules", risk: Self.unseenRules) {
                let verdicts = (try await setting("lifecycle")?.children ?? []).compactMap { verdict(onRule: $0) }
                let worst = verdicts.first { $0.outcome == .failed } ?? verdicts.first
                return worst ?? (.passed, "none deletes or moves our objects")
            },
        ]
    }

    /// A key with few permissions cannot read the bucket's settings, and is still good enough for everything else.
    private func finding(_ name: String, risk: String? = nil, _ judge: () async throws -> Verdict)
        async throws(OutsideStoreError)
        -> OutsideStoreCheck.Finding
    {
        do {
            let verdict = try await judge()
            return .init(name, verdict.outcome, verdict.detail)
        } catch {
            guard (error as? S3Failure)?.isTransient == false else { throw client.classify(error) }
            let consequence = risk.map { "; \($0)" } ?? ""
            return .init(name, .warning, "could not be checked: \(error)".printable + consequence)
        }
    }

    private func setting(_ name: String) async throws -> XMLElement? {
        var bytes: [UInt8]?
        do { bytes = try await client.setting(name, of: bucket) } catch let failure as S3Failure
            where failure.status == 404 && failure.code.isEmpty
        {
            // That is how Garage says that there are no lifecycle rules. Callers have seen that the bucket answers.
        }
        guard let bytes else { return nil }
        // A server that does not know the parameter lists the bucket.
        guard let document = try? XMLReader.read(bytes), document.name != "ListBucketResult" else {
            throw S3Failure("the response is not the requested setting")
        }
        return document
    }

    /// Nil: the rule leaves our objects alone. They have any size, and no tags.
    private func verdict(onRule rule: XMLElement) -> Verdict? {
        let filters = [rule, rule.child("Filter"), rule.child("Filter")?.child("And")].compactMap { $0 }
        let prefix = filters.compactMap { $0.child("Prefix")?.text }.max() ?? ""
        let needsTag = filters.contains { $0.child("Tag")?.value("Key")?.isEmpty == false }
        guard rule.value("Status") == "Enabled", !needsTag, root.hasPrefix(prefix) || prefix.hasPrefix(root) else { return nil }
        let name = "the rule '\(String((rule.value("ID") ?? "").prefix(255)).printable)'"
        let remedy = "remove it, or give the store a prefix that it does not cover"
        if let expiration = rule.child("Expiration"),
            expiration.children.contains(where: { ["Days", "Date"].contains($0.name) })
        {
            return (.failed, "\(name) would delete bodies that are in use: \(remedy)")
        }
        let classes = rule.children.filter { $0.name == "Transition" }.compactMap { $0.value("StorageClass") }
        if classes.contains("GLACIER") || classes.contains("DEEP_ARCHIVE") {
            return (.failed, "\(name) would archive bodies, which makes them unreadable: \(remedy)")
        }
        guard let other = classes.first else { return nil }
        return (.warning, "\(name) moves bodies to \(other.printable), where they must stay readable without a restore")
    }
}
