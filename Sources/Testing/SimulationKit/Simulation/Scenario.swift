/// A mix of trouble under a name.
package struct Scenario: Sendable {
    package var name: String
    package var summary: String
    /// What a seed may draw from.
    package var faults: FaultClasses
    /// All of it in every run, instead of a choice that the seed makes.
    package var usesAll = false
    /// Every run begins with empty nodes.
    package var beginsEmpty = false
    package var nodeCounts: ClosedRange<Int> = 1...7
    /// In so many percent of the seeds clients put large bodies, too.
    package var bodyPercent = 0
    /// In so many percent of those without large bodies operators restore snapshot files.
    package var restorePercent = 0
    /// In so many percent of the seeds the nodes begin with an older build, and are upgraded one by one.
    package var upgradePercent = 0
    /// In so many percent of the seeds without large bodies there are lifecycle rules, object lock and quotas.
    package var controlPercent = 0
    /// In so many percent of the seeds with neither there are leases, locks, external bodies and request ids.
    package var coordinationPercent = 0
    /// In so many percent of the seeds with large bodies or restores, but no lifecycle rules or leases, there are outside stores.
    package var outsidePercent = 0
    /// The layouts that seeds with a plan take in turn.
    package var layouts: [Layout] = []
    /// One in so many seeds has a plan, if there are layouts.
    package var planPeriod: UInt64 = 1
    /// One in so many of those ends with a promotion; nil: none.
    package var promotionPeriod: UInt64?

    package static let all: [Scenario] = [
        Scenario(
            name: "default", summary: "anything, a different mix for each seed", faults: .everything, bodyPercent: 25,
            restorePercent: 25, upgradePercent: 20, controlPercent: 25, coordinationPercent: 25, outsidePercent: 40,
            layouts: Layout.allCases, planPeriod: 16, promotionPeriod: 3),
        Scenario(name: "no-faults", summary: "a healthy cluster", faults: [], usesAll: true),
        Scenario(
            name: "network", summary: "messages are lost, repeated, late and out of order",
            faults: [.loss, .duplication, .reordering, .lateness, .resets, .oneWayLoss, .partitions], nodeCounts: 2...7),
        Scenario(
            name: "partitions", summary: "the network falls apart in all ways",
            faults: [.partitions, .oneWayLoss, .resets, .lateness], usesAll: true, nodeCounts: 3...7),
        Scenario(
            name: "crashes", summary: "processes and machines stop at any instant",
            faults: [.kills, .powerLoss, .stopsInsideIO, .crashStorms, .pauses, .changedSettings], usesAll: true),
        Scenario(
            name: "disk", summary: "disks fail, fill up, stall and rot",
            faults: [
                .diskErrors, .fullDisks, .diskStalls, .damage, .damagedSnapshots, .damagedStores, .powerLoss, .stopsInsideIO,
            ],
            usesAll: true, nodeCounts: 3...5),
        Scenario(
            name: "membership", summary: "members come and go while nodes crash and disks are wiped",
            faults: [.membership, .transfers, .kills, .powerLoss, .wipedDisks, .partitions, .loss], usesAll: true,
            nodeCounts: 3...5),
        Scenario(
            name: "snapshots", summary: "followers fall behind and are brought up by snapshots",
            faults: [
                .forcedSnapshots, .partitions, .kills, .powerLoss, .damagedSnapshots, .loss, .reordering, .lateness,
                .duplication, .damagedStores,
            ],
            usesAll: true, nodeCounts: 3...5),
        Scenario(
            name: "streams", summary: "snapshots are slow, and leaders change while they are on their way",
            faults: [
                .slowStreams, .forcedSnapshots, .kills, .partitions, .resets, .transfers, .pauses, .lateness, .duplication,
            ],
            usesAll: true, nodeCounts: 3...5),
        Scenario(
            name: "lives", summary: "processes die, and messages of their earlier lives arrive",
            faults: [.lateness, .duplication, .reordering, .kills, .resets, .diskStalls], usesAll: true, nodeCounts: 3...5),
        Scenario(
            name: "changes", summary: "members are exchanged while leaders change and appliers are slow",
            faults: [.membership, .transfers, .partitions, .kills, .diskStalls, .lateness], usesAll: true, nodeCounts: 3...5),
        Scenario(
            name: "bootstrap", summary: "empty nodes found a cluster while disks are wiped and the network falls apart",
            faults: [.wipedDisks, .kills, .powerLoss, .loss, .reordering, .lateness, .partitions], usesAll: true,
            beginsEmpty: true, nodeCounts: 1...5),
        Scenario(
            name: "clocks", summary: "clocks drift, jump and stand still",
            faults: [.drift, .clockSteps, .clockFreezes, .pauses],
            usesAll: true, nodeCounts: 3...5),
        Scenario(
            name: "elections", summary: "leaders change all the time",
            faults: [.transfers, .kills, .resets, .oneWayLoss, .partitions, .lateness, .pauses, .reordering], usesAll: true,
            nodeCounts: 3...7),
        Scenario(
            name: "bodies", summary: "large bodies are written, read, deleted and repaired while nodes and connections fail",
            faults: [
                .loss, .resets, .oneWayLoss, .partitions, .kills, .powerLoss, .crashStorms, .pauses, .wipedDisks, .fullDisks,
                .diskStalls, .forcedSnapshots, .damagedBodies, .lateness,
            ],
            nodeCounts: 3...5, bodyPercent: 100),
        Scenario(
            name: "body-members", summary: "members come and go while large bodies are written",
            faults: [
                .membership, .transfers, .partitions, .oneWayLoss, .kills, .wipedDisks, .forcedSnapshots, .lateness, .pauses,
                .diskStalls,
            ],
            usesAll: true, nodeCounts: 3...5, bodyPercent: 100),
        Scenario(
            name: "restores", summary: "snapshot files take the place of the state while nodes and connections fail",
            faults: [
                .loss, .resets, .oneWayLoss, .partitions, .kills, .powerLoss, .crashStorms, .pauses, .wipedDisks, .fullDisks,
                .diskStalls, .forcedSnapshots, .membership, .transfers, .lateness, .changedSettings,
            ],
            nodeCounts: 3...5, restorePercent: 100),
        Scenario(
            name: "upgrades", summary: "nodes get the newest build one by one while members and leaders change",
            faults: [.membership, .transfers, .kills, .partitions, .diskStalls, .forcedSnapshots, .lateness], usesAll: true,
            nodeCounts: 1...5, bodyPercent: 25, restorePercent: 25, upgradePercent: 100),
        Scenario(
            name: "controls", summary: "lifecycle, object lock and quotas while nodes fail and one clock is a year off",
            faults: [.kills, .powerLoss, .pauses, .partitions, .lateness, .transfers, .forcedSnapshots, .clockSteps],
            usesAll: true, nodeCounts: 3...5, restorePercent: 25, controlPercent: 100),
        Scenario(
            name: "coordination", summary: "leases, locks, external bodies and retries while nodes fail and clocks jump",
            faults: [.kills, .powerLoss, .pauses, .partitions, .lateness, .transfers, .forcedSnapshots, .clockSteps],
            usesAll: true, nodeCounts: 3...5, restorePercent: 20, upgradePercent: 15, coordinationPercent: 100),
        Scenario(
            name: "outside", summary: "bodies in outside stores are written, moved, claimed and collected while nodes fail",
            faults: [
                .kills, .powerLoss, .crashStorms, .pauses, .partitions, .lateness, .transfers, .membership, .diskStalls,
                .forcedSnapshots, .clockSteps,
            ],
            nodeCounts: 3...5, bodyPercent: 50, restorePercent: 100, outsidePercent: 100),
        Scenario(
            name: "autopilot", summary: "spares replace dead voters, readers come and go, and slow leaders step aside",
            faults: [.deaths, .slowDisks, .wipedDisks, .kills, .pauses, .partitions, .oneWayLoss, .lateness, .clockSteps],
            usesAll: true, layouts: [.threeVoters, .fiveVoters]),
        Scenario(
            name: "sites", summary: "sites 80 ms apart are cut off, and the voters switch between them",
            faults: [.siteCuts, .deaths, .slowDisks, .kills, .powerLoss, .transfers, .forcedSnapshots, .loss, .lateness],
            usesAll: true, layouts: [.twoSites, .standby, .threeSites]),
        Scenario(
            name: "promotion", summary: "survivors found a new cluster while they crash, and the old nodes stop and rejoin",
            faults: [.siteCuts, .kills, .powerLoss, .transfers, .forcedSnapshots], usesAll: true, layouts: Layout.allCases,
            promotionPeriod: 1),
    ]

    package static let standard = all[0]

    package static func named(_ name: String) -> Scenario? { all.first { $0.name == name } }
}
