/// Tells a store's bucket from a copy of it, which has the same marker.
///
/// A stamp is put before it is logged, and only into a bucket that shows the previous one. The log takes one stamp for each number.
/// So of two buckets, only one has the stamps that were made after the copy.
package struct StoreStamp: Hashable, Sendable {
    package var number: UInt64
    /// Random.
    package var token: UInt64
    /// Where it was made, if the running cluster has since begun another lineage.
    package var formerLineage: OutsideID?

    package init(number: UInt64, token: UInt64) { (self.number, self.token) = (number, token) }
}
