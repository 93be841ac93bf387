import AdminDocuments
import ArgumentParser

struct BucketCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bucket", abstract: "Inspect, place and rewind the buckets of all accounts.",
        subcommands: [List.self, Info.self, RewindBucket.self, PlaceBucket.self])

    struct List: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "List all buckets with their sizes and settings.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            var all = BucketListDocument()
            repeat {
                let page: BucketListDocument = try await document(client, "/buckets?after=\(all.next ?? "")")
                all.buckets += page.buckets
                all.next = page.next
            } while all.next != nil
            var table = TextTable([
                ("BUCKET", .left), ("OWNER", .left), ("SIZE", .right), ("OBJECTS", .right), ("VERSIONS", .right),
                ("QUOTA USED", .right), ("SETTINGS", .left),
            ])
            for bucket in all.buckets {
                table.add([
                    bucket.name, bucket.owner, Amount.bytes(bucket.bytes), "\(bucket.objects)", "\(bucket.versions)",
                    bucket.quota.map { "\($0.usedPercent)%" } ?? "–", bucket.settings.joined(separator: ", "),
                ])
            }
            connection.output.show(
                json: AdminJSON.encode(all), lines: all.buckets.isEmpty ? ["There are no buckets."] : table.lines)
        }
    }

    struct Info: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show the size, quota and settings of a bucket.", aliases: ["show"])

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The bucket: its name, or s3://name.")
        var bucket: BucketArgument

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let name = try bucket.whole()
            let info: BucketDocument = try await document(client, "/buckets/\(name)/info")
            connection.output.show(json: AdminJSON.encode(info), lines: info.lines)
        }
    }
}

extension BucketDocument {
    fileprivate var settings: [String] {
        var words = self.public ? ["public"] : []
        if versioning != "unversioned" { words.append(versioning == "enabled" ? "versioned" : "versioning \(versioning)") }
        if objectLock { words.append("object lock") }
        if let encryption { words.append(encryption) }
        if lifecycle != nil { words.append("lifecycle") }
        if let place { words.append("in \(place)") }
        return words
    }

    fileprivate var lines: [String] {
        let retention = defaultRetention.map {
            "enabled, \($0.mode) for \(Amount.count($0.years ?? $0.days ?? 0, $0.years == nil ? "day" : "year")) by default"
        }
        var table = TextTable([("Bucket", .left), (name, .left)])
        table.add(["Owner", "\(owner) (\(ownerId))"])
        table.add(["Created", created])
        table.add(["Size", Amount.bytes(bytes)])
        table.add(["Objects", "\(objects)"])
        table.add(["Versions", "\(versions)"])
        table.add(["Place", place ?? PlaceDocument.local])
        table.add(["Quota", quota?.use ?? "none"])
        table.add(["Account quota", accountQuota?.use ?? "none"])
        table.add(["Public", self.public ? "yes" : "no"])
        table.add(["Versioning", versioning])
        table.add(["Object lock", retention ?? (objectLock ? "enabled" : "off")])
        table.add(["Default encryption", (encryption ?? "none") + (encryptionKey.map { " with the key \($0)" } ?? "")])
        table.add(["Lifecycle", lifecycle.map { "pass \($0.pass); expired \($0.totals.text)" } ?? "no rules"])
        guard let lifecycleRules else { return table.lines }
        var rules = TextTable([("RULE", .left), ("STATUS", .left), ("APPLIES TO", .left), ("ACTIONS", .left)])
        for rule in lifecycleRules { rules.add([rule.id, rule.enabled ? "enabled" : "disabled", rule.filter, rule.actions]) }
        return table.lines + [""] + rules.lines
    }
}
