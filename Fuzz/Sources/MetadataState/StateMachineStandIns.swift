// What operations and records name but do not decode. The real files would bring the state machine and RocksDB into the build.

package struct OperationCost {}

extension WriteRequest {
    package var cost: OperationCost { OperationCost() }
}

struct BucketView {
    var id: BucketID
    var name: String
    var owner: String
}

extension KeySchema {
    static let bucketCountPrefix = Array("owned/".utf8)
}
