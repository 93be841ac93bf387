/// The version of both programs, and so of the packages.
///
/// The programs show `Version.ofBuild`, which adds the commit: `0.2.0+1a2b3c4d5e6f`. `Plugins/CommitStamp` writes it into each of them.
package enum Version {
    package static let current = "0.2.0"
}
