import ArgumentParser
import TextFormats

/// A command line that names no command, and the commands that were probably meant.
struct UnknownCommand {
    /// Words of other tools, and ours for the same.
    private static let synonyms: [String: [String]] = [
        "ls": ["list"], "add": ["create"], "new": ["create"], "make": ["create"], "rm": ["delete"], "del": ["delete"],
        "remove": ["delete"], "get": ["show"], "describe": ["show"], "info": ["show", "status"], "health": ["status"],
        "cluster": ["metadata"], "backup": ["snapshot"], "accesskey": ["key"], "svcacct": ["key"], "mirror": ["migrate"],
        "ilm": ["lifecycle"], "verify": ["inspect"],
    ]
    /// The longest command has as many.
    private static let wordCountMax = 3
    private static let suggestionCountMax = 5

    let message: String

    /// Nil: the arguments begin with a command, or the parser has something to say about them.
    init?(_ arguments: [String], of root: any ParsableCommand.Type) {
        let words = Array(arguments.prefix { !$0.hasPrefix("-") }.prefix(Self.wordCountMax))
        var (group, known) = (root, [root._commandName])
        for word in words {
            let commands = group.configuration.subcommands
            guard !commands.isEmpty, word != "help" else { return nil }
            if let command = commands.first(where: { $0._commandName == word || $0.configuration.aliases.contains(word) }) {
                (group, known) = (command, known + [word])
                continue
            }
            let meant = Self.closest(to: words, unknown: word, among: Self.paths(below: root))
                .map { "'\(([root._commandName] + $0).joined(separator: " "))'" }
            let advice =
                (1...Self.suggestionCountMax).contains(meant.count)
                ? "Did you mean \(meant.joined(separator: " or "))?"
                : "Available commands: \(commands.map { $0._commandName }.joined(separator: ", "))."
            message = "'\(word)' is not a command of '\(known.joined(separator: " "))'. \(advice)"
            return
        }
        return nil
    }

    private static func paths(below command: any ParsableCommand.Type) -> [[String]] {
        command.configuration.subcommands.flatMap { child in ([[]] + paths(below: child)).map { [child._commandName] + $0 } }
    }

    /// Those that account for most of the words, in whatever order they were typed. The group of a command may have been left out.
    private static func closest(to words: [String], unknown: String, among paths: [[String]]) -> [[String]] {
        let rated = paths.compactMap { path -> (path: [String], score: Int)? in
            let isLastNamed = words.contains { likeness($0, path[path.count - 1]) > 0 }
            guard isLastNamed, path.contains(where: { likeness(unknown, $0) > 0 }) else { return nil }
            let score = words.map { word in path.map { likeness(word, $0) }.max() ?? 0 }.reduce(0, +)
            return (path, score)
        }
        let best = rated.map(\.score).max()
        return rated.filter { $0.score == best }.map(\.path)
    }

    /// From 0, nothing in common, to 4, the same.
    private static func likeness(_ typed: String, _ name: String) -> Int {
        let word = typed.lowercased()
        if word == name { return 4 }
        if synonyms[word]?.contains(name) == true || word.count > 2 && name.hasPrefix(word) { return 3 }
        guard NameSuggestion.closest(to: word, among: [name]) != nil else { return word == "\(name.dropLast())ies" ? 3 : 0 }
        return NameSuggestion.distance(from: word, to: name) == 1 ? 3 : 2
    }
}
