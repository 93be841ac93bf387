/// Stands in for swift-log.
package struct Logger {
    package init() {}

    package func warning(_ message: String, metadata: [String: String]) {}
}
