import ArgumentParser

struct SnapshotCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot",
        abstract: "Create, inspect, restore and delete snapshot files, and take objects out of them.",
        discussion: "`rustfs-metadata restore` creates a data directory from a snapshot file, without a running cluster.",
        subcommands: [
            CreateSnapshot.self, InspectSnapshot.self, ListSnapshot.self, ExtractSnapshot.self, RestoreSnapshot.self,
            DeleteSnapshot.self, ConfirmSnapshot.self,
        ])
}
