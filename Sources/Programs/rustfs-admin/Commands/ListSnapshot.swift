import AdminDocuments
import ArgumentParser
import Authorization
import Backup
import Engines
import Extraction
import MetadataState
import SharedOperations
import SnapshotLocations
import TextFormats

struct ListSnapshot: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the buckets in a snapshot file, or the objects of one bucket.",
        discussion: "The command reads only the file's metadata, changes nothing and contacts no node.")

    private struct Bucket: Encodable {
        let name: String
        let owner: String
        let objects: UInt64
        let versions: UInt64
        let bytes: UInt64
    }

    private struct Object: Encodable {
        let key: String
        let versionId: String
        let isLatest: Bool
        let isDeleteMarker: Bool
        let bytes: UInt64
        let modified: String
        let etag: String?
    }

    @OptionGroup var browsing: BrowsingOptions

    @Option(help: "List the objects of this bucket: its name, or s3://name/prefix.")
    var bucket: BucketArgument?

    @OptionGroup var choice: KeyChoice

    @Option(help: ArgumentHelp("Output format: table or json.", valueName: "format"))
    var output = ConnectionOptions.Output.table

    func validate() throws {
        if bucket == nil, !choice.prefix.isEmpty || choice.key != nil || choice.allVersions {
            throw ValidationError("--prefix, --key and --all-versions need --bucket.")
        }
    }

    func run() async throws {
        do {
            let selection = try bucket.map { try choice.selection(in: $0) }
            try await interruptible(seconds: nil) {
                try await browsing.browse { backup in
                    guard let bucket, let selection else { return try await listBuckets(backup) }
                    try await listObjects(
                        SavedBucket(bucket.name, in: backup, selection: selection, allVersions: choice.allVersions))
                }
            }
        } catch { throw AdminFailure(ofExtraction: error).show(as: output) }
    }

    private func listBuckets(_ backup: BrowsedBackup) async throws {
        let buckets = try await backup.read { reader in
            try reader.buckets().map { name, record in
                let usage = try reader.usage(of: record)
                return Bucket(
                    name: name, owner: record.owner.displayName.isEmpty ? record.owner.canonicalID : record.owner.displayName,
                    objects: usage.objectCount, versions: usage.versionCount, bytes: usage.byteCount)
            }
        }
        var table = TextTable([
            ("BUCKET", .left), ("OWNER", .left), ("OBJECTS", .right), ("VERSIONS", .right), ("BYTES", .right),
        ])
        for bucket in buckets {
            table.add([bucket.name, bucket.owner, "\(bucket.objects)", "\(bucket.versions)", Amount.bytes(bucket.bytes)])
        }
        output.show(json: AdminJSON.encode(["buckets": buckets]), lines: table.lines)
    }

    /// A bucket may be larger than the memory, so each page is written at once, in columns of fixed widths.
    private func listObjects(_ bucket: SavedBucket) async throws {
        var count = 0
        Console.write(output == .json ? #"{"objects":["# : line("MODIFIED", "BYTES", "VERSION", "KEY"))
        try await bucket.forEachPage { page in
            var text: [UInt8] = []
            for (entry, info) in page {
                let object = Object(
                    key: "\(entry.object.key)", versionId: entry.versionID.text,
                    isLatest: entry.isLatest, isDeleteMarker: entry.isDeleteMarker, bytes: entry.object.size,
                    modified: ISODate.text(seconds: Int64(entry.object.lastModifiedMilliseconds / 1000)),
                    etag: info?.etag.quoted)
                if output == .json {
                    text += (count == 0 ? " " : ",").utf8 + AdminJSON.encode(object)
                } else {
                    let size = object.isDeleteMarker ? "deleted" : "\(object.bytes)"
                    text += "\(line(object.modified, size, object.versionId, object.key))\n".utf8
                }
                count += 1
            }
            Console.write(bytes: text)
        }
        if output == .json { Console.write("]}") } else if count == 0 { Console.warn(try await bucket.explainNoMatch()) }
    }

    private func line(_ modified: String, _ size: String, _ version: String, _ key: String) -> String {
        func blanks(_ text: String, _ width: Int) -> String { String(repeating: " ", count: max(0, width - text.utf8.count)) }
        let id = choice.allVersions ? "\(version)\(blanks(version, ObjectVersionID.textByteCountMax))  " : ""
        return "\(modified)\(blanks(modified, 20))  \(blanks(size, 13))\(size)  \(id)\(key.printable)"
    }
}
