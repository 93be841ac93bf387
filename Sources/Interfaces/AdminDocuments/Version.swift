/// The version of both programs, and so of the packages.
///
/// The programs show `Version.ofBuild`, which adds the commit: `1.1.0+1a2b3c4d5e6f`. `Plugins/CommitStamp` writes it into each of them.
package enum Version {
    package static let current = "1.1.0"
}
