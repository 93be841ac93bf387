import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct Watch: AdminCommand {
    /// Within which a node answers even if nothing happens.
    private static let waitSeconds = 20

    static let configuration = CommandConfiguration(
        abstract: "Show each change of buckets and objects as a line of JSON.",
        discussion: """
            It goes on until it is interrupted. Each line has a position: with --after, a later call goes on behind it, at any node.
            """)

    @OptionGroup var connection: ConnectionOptions

    @Option(help: "Only changes in this bucket.")
    var bucket: BucketArgument?

    @Option(help: "Only changes of keys with this prefix.")
    var prefix = ""

    @Option(help: "Go on behind this position.")
    var after: String?

    @Flag(help: "Begin with the oldest change that is kept.")
    var fromOldest = false

    func validate() throws {
        if after != nil, fromOldest { throw ValidationError("--after and --from-oldest exclude each other.") }
    }

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        let prefix = try bucket?.prefix(or: prefix) ?? prefix
        var place = after.map { "after=\($0)" } ?? (fromOldest ? "from=oldest" : "")
        while !Task.isCancelled {
            let query = [place, "wait_ms=\(Self.waitSeconds * 1000)", bucket.map { "bucket=\($0.name)" } ?? ""]
            let target = "/metadata/changes?" + query.filter { !$0.isEmpty }.joined(separator: "&")
            let bytes = try await client.ask(.GET, target, seconds: seconds() + Self.waitSeconds)
            let document = try AdminClient.decode(ChangesDocument.self, bytes)
            for change in document.changes where prefix.isEmpty || change.key?.hasPrefix(prefix) == true {
                Console.write(bytes: AdminJSON.encode(change))
            }
            place = "after=\(document.position)"
        }
    }
}
