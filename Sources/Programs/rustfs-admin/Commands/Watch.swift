import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct Watch: AdminCommand {
    /// Within which a node answers even if nothing happens.
    private static let waitSeconds = 20

    static let configuration = CommandConfiguration(
        abstract: "Print each change to buckets and objects as a line of JSON.",
        discussion: """
            The command runs until it is interrupted. Each line includes a position. Pass it to --after to resume from there, \
            on any node.
            """)

    @OptionGroup var connection: ConnectionOptions

    @Option(help: "Show only changes in this bucket.")
    var bucket: BucketArgument?

    @Option(help: "Show only changes to keys with this prefix.")
    var prefix = ""

    @Option(help: "Resume after this position.")
    var after: String?

    @Flag(help: "Start with the oldest retained change.")
    var fromOldest = false

    func validate() throws {
        if after != nil, fromOldest { throw ValidationError("--after and --from-oldest are mutually exclusive.") }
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
