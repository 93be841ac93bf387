/// All that a replica's core knows of operations. The real type would bring the whole state machine into the instrumented build.
package enum MetadataOperation {
    /// As in docs/formats/operation.md.
    package static let headerByteCount = 18
    package static let batchCountMax = 1000
}
