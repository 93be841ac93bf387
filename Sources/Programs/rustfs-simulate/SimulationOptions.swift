import ArgumentParser
import Foundation
import SimulationKit

/// What the program does without a subcommand.
struct SimulationOptions: ParsableArguments {
    @Option(help: "Run this seed.")
    var seed: UInt64?

    @Option(help: ArgumentHelp("Run this inclusive range of seeds.", valueName: "A..B"))
    var seeds: SeedRange?

    @Option(help: "Run consecutive seeds for this many minutes, starting at --seed or 1.")
    var minutes: Double?

    @Option(help: "Number of events in a run before its faults are healed.")
    var events = SimulationSettings.eventCountStandard

    @Option(help: ArgumentHelp("Replay the run described in this file.", valueName: "file"))
    var replay: String?

    @Option(help: "The mix of faults; see --list-scenarios.")
    var scenario = Scenario.standard.name

    @Flag(help: "Shrink a failing run and print it as a file for --replay.")
    var shrink = false

    @Flag(help: "List the scenarios.")
    var listScenarios = false

    func validate() throws {
        let chosen = [seeds != nil, replay != nil, listScenarios].count { $0 }
        guard chosen + (seed != nil && minutes == nil ? 1 : 0) <= 1 else {
            throw ValidationError("--seed, --seeds, --replay and --list-scenarios exclude each other.")
        }
        guard minutes == nil || (seeds == nil && replay == nil) else {
            throw ValidationError("--minutes begins at --seed, and goes with neither --seeds nor --replay.")
        }
        guard minutes.map({ $0 > 0 }) ?? true else { throw ValidationError("--minutes must be more than 0.") }
        guard events >= 0 else { throw ValidationError("--events must not be negative.") }
        guard Scenario.named(scenario) != nil else { throw ValidationError("There is no scenario \(scenario).") }
    }

    func run() throws {
        if listScenarios {
            for scenario in Scenario.all { print("\(Self.padded(scenario.name, 14))\(scenario.summary)") }
        } else if let replay {
            try runOne(try settings(in: replay))
        } else if let seed, minutes == nil {
            try runOne(settings(seed: seed))
        } else if let seeds {
            try runMany(seeds.first...seeds.last, for: nil)
        } else if let minutes {
            let first = seed ?? 1
            try runMany(first...UInt64.max, for: minutes)
        } else {
            throw CleanExit.helpRequest(RustFSSimulate.self)
        }
    }

    // MARK: Runs

    private func settings(seed: UInt64) -> SimulationSettings {
        guard let scenario = Scenario.named(scenario) else { preconditionFailure("the scenario was validated") }
        return SimulationSettings(seed: seed, scenario: scenario, eventCount: events)
    }

    private func settings(in file: String) throws -> SimulationSettings {
        let data = try contents(of: file)
        do {
            return try SimulationSettings(parsing: String(decoding: data, as: UTF8.self))
        } catch {
            throw ExitCode.mistake.saying("\(file): \(error)")
        }
    }

    private func runOne(_ settings: SimulationSettings) throws { try finish(simulate(settings)) }

    private func simulate(_ settings: SimulationSettings) -> SimulationResult {
        CrashNote.current(settings)
        return Simulation(settings).run()
    }

    private func runMany(_ seeds: ClosedRange<UInt64>, for minutes: Double?) throws {
        var progress = Progress(seedCountMax: minutes == nil ? seeds.upperBound - seeds.lowerBound + 1 : nil)
        let clock = ContinuousClock()
        let end = minutes.map { clock.now + .seconds($0 * 60) }
        for seed in seeds {
            if let end, clock.now >= end { break }
            let result = simulate(settings(seed: seed))
            progress.add(result)
            if result.violation != nil { try finish(result) }
        }
        progress.end()
        guard InvariantCounts.mustBeComplete(scenario: scenario, seedCount: progress.seedCount, eventCount: events) else {
            return
        }
        let missing = progress.total.evaluations.neverEvaluated
        for invariant in missing { print("NEVER EVALUATED invariant \(invariant.rawValue) (\(invariant.title))") }
        if !missing.isEmpty { throw ExitCode.differs }
    }

    /// Prints the result. If the run failed, shrinks it if that was asked for, and ends the program.
    private func finish(_ result: SimulationResult) throws {
        if !shrink { Self.describe(result) }
        guard let violation = result.violation else { return }
        if shrink {
            StandardError.write("\(violation)")
            var shrinker = Shrinker(
                result,
                progress: { smaller in
                    let settings = smaller.settings
                    StandardError.write(
                        "still fails: \(smaller.statistics.eventCount) events, \(settings.nodeCount) nodes, \(settings.clientCount) "
                            + "clients, \(smaller.statistics.faultCount) faults of \(settings.faults.names.count) kinds")
                })
            let smallest = shrinker.shrink()
            StandardError.write(smallest.violation.map { "\($0)" } ?? "")
            print(smallest.settings.text, terminator: "")
        }
        throw ExitCode.differs
    }

    // MARK: Printing

    static func describe(_ result: SimulationResult) {
        let statistics = result.statistics
        print(
            "seed \(result.settings.seed) digest \(String(result.digest, radix: 16)) events \(statistics.eventCount) nodes "
                + "\(result.settings.nodeCount) committed \(statistics.committedCount) leaders \(statistics.leaderCount) faults "
                + "\(statistics.faultCount) restarts \(statistics.restartCount) snapshots installed \(statistics.installCount) writes "
                + "\(statistics.acknowledgedCount) refused \(statistics.refusedCount) unknown \(statistics.unknownCount) reads "
                + "\(statistics.readCount)\(statistics.bodies)\(statistics.restores)\(statistics.upgrades)"
                + "\(statistics.controls)\(statistics.coordination)\(statistics.outside)\(statistics.sites)"
        )
        guard let violation = result.violation else { return }
        print("FAILED \(violation)")
        for line in result.lines { print(line) }
        print("replay: rustfs-simulate \(arguments(result.settings))")
    }

    /// The options that run these settings again.
    static func arguments(_ settings: SimulationSettings) -> String {
        let words = ["--seed \(settings.seed)", "--scenario \(settings.scenario)", "--events \(settings.eventCount)"]
        guard let scenario = Scenario.named(settings.scenario) else { preconditionFailure("settings name a scenario") }
        let drawn = SimulationSettings(seed: settings.seed, scenario: scenario, eventCount: settings.eventCount)
        // A run that was made smaller is told by its file only.
        return drawn == settings ? words.joined(separator: " ") : "--replay FILE, where FILE has these lines:\n\(settings.text)"
    }

    static func padded(_ text: String, _ count: Int) -> String {
        text + String(repeating: " ", count: max(1, count - text.count))
    }
}

/// `A..B`.
struct SeedRange: ExpressibleByArgument {
    var first: UInt64
    var last: UInt64

    init?(argument: String) {
        let parts = argument.split(separator: "..", maxSplits: 1, omittingEmptySubsequences: false)
        guard parts.count == 2, let first = UInt64(parts[0]), let last = UInt64(parts[1]), first <= last else { return nil }
        (self.first, self.last) = (first, last)
    }
}
