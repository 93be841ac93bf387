import ArgumentParser
import SimulationKit

/// `rustfs-simulate disasters`.
struct DisasterRun: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "disasters",
        abstract: "Search all states that promotions, reinstatements and rejoins can reach.",
        discussion: """
            Crashes and cut links between steps are unlimited. The command prints a short trace for each property that is \
            violated (docs/internals/disaster-search.md).

            Exit codes: 0 all properties hold, 1 one is violated, 64 invalid command line.
            """
    )

    @Option(help: "Number of voters in the first cluster.")
    var voters = 1

    @Option(help: "Number of learners in the first cluster.")
    var learners = 2

    @Option(help: "Maximum number of the operator's decisions.")
    var decisions = 3

    @Option(help: "Maximum number of interrupted steps, wrong clocks, wiped disks, removals and writes that miss a member.")
    var faults = 1

    func run() throws {
        typealias Bound = DisasterSearch.Bound
        guard let bound = Bound(voters: voters, learners: learners, decisions: decisions, faults: faults) else {
            throw ValidationError(
                "The search needs a voter, and takes at most \(Bound.nodeCountMax) nodes and 0 to \(Bound.countMax) decisions and faults."
            )
        }
        let search = DisasterSearch(bound)
        for finding in search.findings { print(finding) }
        print("\(search.stateCount) states, \(search.stepCount) steps, \(search.findings.count) properties violated")
        if !search.findings.isEmpty { throw ExitCode.differs }
    }
}
