/// The version of this build: of both programs, and so of the packages.
package enum Version {
    package static let current = "0.1.0"
}
