import FoundationEssentials

/// A path that does not depend on the working directory.
package enum AbsolutePath {
    package static func of(_ path: String) -> String {
        URL(fileURLWithPath: path).standardizedFileURL.path
    }
}
