import Maintenance
import MetadataState
import RandomTestKit
import Testing

/// Clusters that were made from each other's backups share a bucket, and their requests interleave at random.
struct SharedBucketTests {
    @Test func noClusterOrBackupLosesACopyAndTheLastClusterCollectsTheRest() throws {
        var (restoreCount, adoptionCount) = (0, 0)
        for seed in 1...60 as ClosedRange<UInt64> {
            let run = SharedBucketRun(seed: seed)
            for _ in 0..<300 { try run.turn() }
            restoreCount += run.clusters.count + run.discarded.count - 1
            adoptionCount += run.bucket.keys.count { $0.dropFirst(32).hasPrefix("/horizon/ended") }
            try run.finish()
        }
        #expect(restoreCount > 60 && adoptionCount > 10)
    }
}

/// A deleted key never comes back, so each state is checked only before it gives up a copy.
private final class SharedBucketRun {
    let bucket = CollectingCluster.Bucket()
    private(set) var clusters: [CollectingCluster]
    private(set) var discarded: [CollectingCluster] = []
    /// With or without a claim.
    private var files: [CollectingCluster] = []
    private var claims: [(name: String, file: CollectingCluster)] = []
    /// `advance` performs so many requests, and returns whether the task has ended.
    private var tasks: [(owner: CollectingCluster, advance: (Int) -> Bool)] = []
    private let seed: UInt64
    private var random: SplitMix64

    init(seed: UInt64) {
        (self.seed, random, clusters) = (seed, SplitMix64(seed: seed), [CollectingCluster(bucket)])
        clusters[0].state = OutsideState(lineage: OutsideID(high: random.next(), low: 0))
    }

    func turn() throws {
        if random.chance(tasks.count, in: 6) {
            let place = random.below(tasks.count)
            if random.chance(1) || tasks[place].advance(random.pick([1, 3, 20, 200])) { tasks.remove(at: place) }
            return
        }
        let cluster = random.pick(clusters)
        switch random.below(20) {
        case 0..<4: _ = cluster.put()
        case 4..<7:
            try expectWhole(cluster)
            if let copy = live(in: cluster).randomElement(using: &random) { cluster.release(copy) }
        case 7..<9:
            let (name, file) = ("backup-\(files.count)", cluster.clone())
            files.append(file)
            start(file.claiming(name), on: file) { if $0 { self.claims.append((name, file)) } }
        case 9..<11 where !claims.isEmpty:
            let (name, file) = claims.remove(at: random.below(claims.count))
            try expectWhole(file)
            start(OutsideClaim.drop(name), on: file)
        case 11..<13 where !files.isEmpty && clusters.count < 3: restore(random.pick(Array(files.suffix(3))).clone())
        case 13 where clusters.count > 1:
            try expectWhole(cluster)
            clusters.removeAll { $0 === cluster }
            tasks.removeAll { $0.owner === cluster }
            discarded.append(cluster)
            try cluster.drop(cluster.claimName)
        case 14 where !discarded.isEmpty:
            // The command's check may be outdated by the time of a round, so it is left out.
            cluster.apply(Adoption(of: random.pick(discarded).state.lineage, by: cluster.state.lineage, store: "far").change)
        default: start(cluster.round(), on: cluster) { [seed] in #expect(!$0.isStopped, "seed \(seed)") }
        }
    }

    func finish() throws {
        tasks = []
        for state in clusters + claims.map(\.file) { try expectWhole(state) }
        let last = clusters.removeLast()
        let names = Set(try last.run(LineageSurvey.all).flatMap(\.claims).map(\.name))
        for name in names where name != last.claimName { try last.drop(name) }
        for other in clusters + discarded { try last.adopt(other) }
        try last.collect()
        let copies = Set(bucket.keys.compactMap { OutsideCopy.parse($0, store: "far")?.copy })
        #expect(copies == Set(live(in: last)), "seed \(seed)")
    }

    private func restore(_ file: CollectingCluster) {
        let lineage = OutsideID(high: random.next(), low: 0)
        start(ClaimTaking(restoringAs: lineage, of: file.state.lineages, at: file.index).steps(in: "far"), on: file) {
            guard $0 else { return }
            file.state.lineages.fork(to: lineage, at: file.index, stores: ["far"])
            self.clusters.append(file)
        }
    }

    private func start<Value>(
        _ steps: OutsideSteps<Value>, on owner: CollectingCluster, then: @escaping (Value) -> Void = { _ in }
    ) {
        var steps = steps
        func advance(by count: Int) -> Bool {
            do { return try owner.advance(&steps, by: count).map(then) != nil } catch { return true }
        }
        tasks.append((owner, advance))
    }

    private func live(in state: CollectingCluster) -> [OutsideCopy] { state.records.filter { $0.phase == .live }.map(\.copy) }

    private func expectWhole(_ state: CollectingCluster) throws {
        let lost = live(in: state).filter { !bucket.keys.contains($0.key(segment: 0)) }
        try #require(lost.isEmpty, "seed \(seed)")
    }
}
