import ArgumentParser

/// The program: clusters in virtual time, by chance or by script.
@main
struct RustFSSimulate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rustfs-simulate",
        abstract: "Simulate clusters on one thread in virtual time.",
        discussion: """
            A seed determines a run: its faults and their timing, the number of nodes and the load. Every run checks the \
            invariants (docs/internals/simulation.md), and the command stops at the first seed that violates one.

                rustfs-simulate --seed 7                     run one seed
                rustfs-simulate --seeds 1..1000              run many seeds
                rustfs-simulate --seed 7 --shrink > f.replay find a smaller run with the same failure
                rustfs-simulate --replay f.replay            replay that run

            Exit codes: 0 success, 1 an invariant was violated, 64 invalid command line or file, 66 no such file.
            """,
        subcommands: [TranscriptRun.self, QuorumRun.self, ConfigurationChangeRun.self, LinearizeRun.self, DisasterRun.self]
    )

    @OptionGroup var options: SimulationOptions

    func run() throws {
        try options.run()
    }
}
