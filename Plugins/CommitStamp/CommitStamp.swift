import Foundation
import PackagePlugin

/// Gives a program the commit that it is built from, as `Version.ofBuild`.
///
/// The manifest cannot do that: SwiftPM caches what `Context.gitInformation` said until the manifest's text changes. A build command runs
/// again whenever git has moved `HEAD`, and only the programs are compiled anew.
@main
struct CommitStamp: BuildToolPlugin {
    func createBuildCommands(context: PluginContext, target: any Target) throws -> [Command] {
        let root = context.package.directoryURL
        let script = root.appending(path: "Plugins/CommitStamp/stamp.sh")
        let output = context.pluginWorkDirectoryURL.appending(path: "Version+Build.swift")
        // `HEAD` changes with the branch, and its log with each commit. The index stands in where git keeps no such logs.
        let directory = gitDirectory(of: root)
        let present = ["HEAD", "logs/HEAD", "index"].map { directory.appending(path: $0) }
            .filter { FileManager.default.fileExists(atPath: $0.path) }
        return [
            .buildCommand(
                displayName: "Noting the commit of \(target.name)", executable: URL(fileURLWithPath: "/bin/sh"),
                arguments: [script.path, root.path, output.path], inputFiles: [script] + present.prefix(2),
                outputFiles: [output])
        ]
    }

    /// In a worktree or a submodule, `.git` is a file that names the directory.
    private func gitDirectory(of root: URL) -> URL {
        let git = root.appending(path: ".git")
        let prefix = "gitdir: "
        guard let text = try? String(contentsOf: git, encoding: .utf8), text.hasPrefix(prefix) else { return git }
        let path = text.dropFirst(prefix.count).trimmingCharacters(in: .newlines)
        return path.hasPrefix("/") ? URL(fileURLWithPath: path) : root.appending(path: path).standardized
    }
}
