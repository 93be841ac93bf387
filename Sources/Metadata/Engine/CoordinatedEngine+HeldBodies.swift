import ObjectDataStore

extension CoordinatedEngine {
    /// Orphaned bodies that this node does not delete until an operator allows it.
    package var heldBodyCount: Int { bodies.heldCount }
}
