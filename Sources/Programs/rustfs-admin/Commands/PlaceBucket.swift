import AdminDocuments
import ArgumentParser

struct PlaceBucket: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "place", abstract: "Show or choose where a bucket keeps its large bodies.",
        discussion: """
            A store must pass `store check` first, which this command runs. Objects stay readable while they move, \
            and a move continues if you interrupt the command. If it stalls, run `store list` against the leader.
            """)

    /// Long enough for an election or a restart.
    private static let patience = Duration.seconds(60)

    @OptionGroup var connection: ConnectionOptions

    @Option(help: "The bucket: its name, or s3://name.")
    var bucket: BucketArgument?

    @Flag(name: .customLong("default"), help: "Apply to all buckets that have no place of their own.")
    var isDefault = false

    @Option(name: .customLong("in"), help: "The name of an outside store, 'local' for the nodes' disks, or 'default'.")
    var place: String?

    @Flag(help: "Also move the existing bodies, whatever their storage class, and wait until they have arrived.")
    var move = false

    @Option(help: "With --move, move only the bodies that are in this store (or 'local'), or on their way to it.")
    var from: String?

    @Flag(help: "With --move, return as soon as the move has started.")
    var noWait = false

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        guard isDefault == (bucket == nil) else { throw .usage("Specify either --bucket or --default.") }
        guard place != nil || !move else { throw .usage("--move requires --in, to say where the bodies go.") }
        guard move || !noWait else { throw .usage("--no-wait requires --move.") }
        guard move || from == nil else { throw .usage("--from requires --move.") }
        let name = try bucket?.whole()
        let path = name.map { "/buckets/\($0)/place" } ?? "/default-place"
        let change = place.map { AdminJSON.encode(PlaceChange(in: $0, move: move, from: from)) }
        var state: PlaceDocument = try await document(
            client, path, posting: change, secondsDefault: change == nil ? 60 : StoreCommands.secondsDefault)
        let skipped = state.skipped
        if move, !noWait { state = try await arrival(from: state, at: path, client) }
        state.skipped = skipped

        let target = state.effective == PlaceDocument.local ? "the nodes' disks" : "the outside store \(state.effective)"
        let reason = name == nil || state.place == PlaceDocument.byDefault ? " by default" : ""
        let owner = name.map { " of \($0)" } ?? ""
        var lines = ["New large bodies\(owner) go to \(target)\(reason)."]
        if !state.moves.isDone {
            lines += state.moves.lines
        } else if change != nil {
            let source = from.map { " from \($0)" } ?? ""
            lines.append(
                move ? "The existing ones\(source) have been moved there." : "To move the existing ones too, add --move.")
        }
        if let skipped, !skipped.isEmpty {
            lines.append("Buckets with a place of their own were skipped: \(skipped.joined(separator: ", "))")
        }
        connection.output.show(json: AdminJSON.encode(state), lines: lines)
    }

    private func arrival(from first: PlaceDocument, at path: String, _ client: AdminClient) async throws(AdminFailure)
        -> PlaceDocument
    {
        var (state, total) = (first, first.moves.pendingBytes)
        var (answered, noted) = (ContinuousClock.now, ContinuousClock.now)
        var hasWarned = false
        return try await follow("moving bodies", at: path, shownBy: "`rustfs-admin store list`") {
            (path: String) async throws(AdminFailure) -> (PlaceDocument, progress: String?) in
            do throws(AdminFailure) {
                state = try await document(client, path)
                answered = .now
            } catch {
                guard case .unavailable = error else { throw error }
                guard answered.duration(to: .now) < Self.patience else {
                    throw .unknown("The move has started, but its progress is unknown. \(error.message)")
                }
            }
            guard state.effective == first.effective else {
                throw .unknown("Someone changed the place to \(state.effective) during the move.")
            }
            let moves = state.moves
            if moves.isDone { return (state, nil) }
            total = max(total, moves.pendingBytes)
            if noted.duration(to: .now) > Self.patience || (moves.problem != nil && !hasWarned) {
                Console.redraw("")
                if moves.problem != nil || !Console.showsProgress { Console.warn(moves.lines.joined(separator: "\n")) }
                (noted, hasWarned) = (.now, moves.problem != nil)
            }
            return (state, "\(Progress.line(total - moves.pendingBytes, of: total)), \(moves.pending) to go")
        }
    }
}
