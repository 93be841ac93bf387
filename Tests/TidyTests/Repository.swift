import Foundation
import Testing

/// The tree that these tests look at, found from this source file.
enum Repository {
    static let root = URL(fileURLWithPath: #filePath).deletingLastPathComponent().appendingPathComponent("../..")
        .standardizedFileURL

    /// Every file with one of the extensions below the folders, as a path relative to the root; build products and data are left out.
    static func files(in folders: [String], extensions: Set<String>) -> [String] {
        folders.flatMap { folder in
            let base = root.appendingPathComponent(folder)
            let enumerator = FileManager.default.enumerator(atPath: base.path)
            var found: [String] = []
            while let path = enumerator?.nextObject() as? String {
                let parts = path.split(separator: "/")
                let (first, last) = (parts.first ?? "", parts.last ?? "")
                // Fuzz is a package of its own, with build products of its own.
                if last.hasPrefix(".build") || first == ".git" || first == ".venv" || first == "data" {
                    enumerator?.skipDescendants()
                } else if extensions.contains((path as NSString).pathExtension) {
                    found.append(folder == "." ? path : "\(folder)/\(path)")
                }
            }
            return found.sorted()
        }
    }

    static func text(_ path: String) throws -> String {
        try String(contentsOf: root.appendingPathComponent(path), encoding: .utf8)
    }

    static func lines(_ path: String) throws -> [Substring] {
        try text(path).components(separatedBy: "\n").map { $0[...] }
    }

    static let sources = files(in: ["Sources"], extensions: ["swift"])
    static let swift =
        files(in: ["Sources", "Tests", "Benchmarks", "Examples", "Fuzz"], extensions: ["swift"]) + ["Package.swift"]
    static let markdown = files(in: ["."], extensions: ["md"])

    /// The layer of each module. A module's folder is `Sources/LAYER/MODULE`.
    static let layers = Dictionary(
        files(in: ["Sources"], extensions: ["swift", "c", "h", "modulemap"]).map { path in
            let parts = path.split(separator: "/")
            return (String(parts[2]), String(parts[1]))
        }
    ) { first, _ in first }
    static let modules = layers.keys.sorted()

    static func sources(of module: String) -> [String] { sources.filter { $0.split(separator: "/")[2] == module } }
}

extension Substring {
    /// Compares bytes, which is many times faster than `contains`.
    func has(_ text: String) -> Bool { withCString { strstr($0, text) != nil } }
}
