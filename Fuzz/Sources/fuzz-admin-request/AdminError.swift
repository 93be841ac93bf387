/// In the place of the interface's own, which knows HTTP and the cluster.
package struct AdminError: Error {
    var message: String

    static func malformed(_ message: String) -> AdminError { AdminError(message: message) }
}
