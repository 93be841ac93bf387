import AdminDocuments
import ArgumentParser

struct Trace: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Print the requests of all nodes as they finish, and where their time went.",
        discussion: """
            The command runs until it is interrupted, or for --timeout if you set one. It needs the token or a client \
            certificate, even on a loopback address. A request must pass all filters. Repeat --node, --interface, \
            --operation, --user or --status to allow several values.
            """)

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("Trace only this node.", valueName: "id"))
    var node: [NodeNumber] = []

    @Option(
        name: [.long, .customLong("call")],
        help: "Show only this interface: s3, iam, sts, grpc, admin or console. (default: the first four)")
    var interface: [String] = []

    @Flag(name: .shortAndLong, help: "Include the admin port and the console.")
    var all = false

    @Option(name: [.long, .customLong("funcname")], help: "Show only this operation, like GetObject or s3.GetObject.")
    var operation: [String] = []

    @Option(help: "Show only this bucket.")
    var bucket: BucketArgument?

    @Option(help: "Show only keys with this prefix.")
    var prefix = ""

    @Option(help: "Show only this user name or access key id.")
    var user: [String] = []

    @Flag(name: .shortAndLong, help: "Show only requests that failed or broke off.")
    var errors = false

    @Option(name: [.long, .customLong("status-code")], help: "Show only this HTTP status, like 404 or 5xx.")
    var status: [String] = []

    @Option(
        name: [.long, .customLong("response-duration")],
        help: DurationArgument.help("Show only requests that took at least this long, like 100ms."),
        transform: DurationArgument.milliseconds)
    var minDuration: UInt64?

    @Flag(name: .shortAndLong, help: "Add the request id, the account, the access key id, the version and a copy's source.")
    var verbose = false

    @Flag(help: "The same as --output json.")
    var json = false

    func validate() throws {
        if all, !interface.isEmpty { throw ValidationError("--all and --interface are mutually exclusive.") }
        if operation.contains(where: { $0.contains("*") }) || bucket?.name.contains("*") == true {
            throw ValidationError("--operation and --bucket take exact names, without wildcards.")
        }
    }

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        let output = TraceOutput(json || connection.output == .json ? .json : verbose ? .verbose : .text)
        let (poll, seconds) = (try makePoll(), connection.timeout)
        if poll.prefix?.contains("*") == true { output.warn("The * in the prefix is not a wildcard: it matches only a *.") }
        do {
            try await interruptible(seconds: nil) {
                var session = TraceSession(poll, client, output)
                try await session.run(seconds: seconds)
            }
        } catch { throw error as? AdminFailure ?? .badAnswer("\(error)") }
    }

    private func makePoll() throws(AdminFailure) -> TracePoll {
        func list(_ values: [String]) -> [String]? { values.isEmpty ? nil : values.flatMap(\.listItems) }
        var poll = TracePoll(id: String(UInt64.random(in: 0...UInt64.max), radix: 16))
        if !node.isEmpty { poll.nodes = Set(node.map(\.rawValue)).sorted() }
        if !all { poll.interfaces = list(interface.map { $0.lowercased() }) ?? ["s3", "iam", "sts", "grpc"] }
        // A user's name may contain a comma.
        if !user.isEmpty { poll.users = user }
        if errors { poll.errors = true }
        let prefix = try bucket?.prefix(or: prefix) ?? prefix
        if !prefix.isEmpty { poll.prefix = prefix }
        (poll.operations, poll.statuses) = (list(operation), list(status))
        (poll.bucket, poll.minDurationMs) = (bucket?.name, minDuration)
        return poll
    }
}
