package import Authorization
import MetadataState
package import NIOHTTP1

/// The operation that a request asks for.
package struct RoutedOperation: Sendable, Equatable {
    package let operation: S3Operation
    /// For `absentFeature` and `notImplemented`, the name in the S3 API reference of the operation that they stand for.
    package let missingName: String?

    package init(_ operation: S3Operation, missingName: String? = nil) {
        self.operation = operation
        self.missingName = missingName
    }

    /// The label of its metrics. All operations that are not implemented share one.
    var metricsName: String { operation == .notImplemented ? operation.name : missingName ?? operation.name }

    package static func notImplemented(_ name: String) -> RoutedOperation {
        RoutedOperation(.notImplemented, missingName: name)
    }

    static var unknownSubresource: RoutedOperation { .notImplemented("UnknownSubresource") }

    /// An operation of a feature that this service does not have.
    fileprivate static func absent(_ name: String) -> RoutedOperation {
        RoutedOperation(AbsentFeature.all[name] == nil ? .notImplemented : .absentFeature, missingName: name)
    }
}

/// One row of the routing table: a method on a sub-resource (a query parameter that the S3 API gives a meaning of its own).
package struct S3Route: Sendable {
    package var level: S3ResourceLevel
    /// The query parameter that selects the row.
    package var subresource: String
    package var method: HTTPMethod
    /// A second parameter that must be there too (`id` tells a configuration from the list of all).
    package var companion: String?
    package var routed: RoutedOperation

    fileprivate init(
        _ level: S3ResourceLevel, _ method: HTTPMethod, _ subresource: String, with companion: String? = nil,
        _ routed: RoutedOperation
    ) {
        self.level = level
        self.subresource = subresource
        self.method = method
        self.companion = companion
        self.routed = routed
    }
}

extension S3Route {
    /// Every sub-resource of the S3 API reference. Among rows of one sub-resource and method, the first whose companion is there decides.
    package static let all: [S3Route] = ours + bucketConfigurations + bucketLists + objects

    /// Names that are told apart by something other than a sub-resource (a header, the form of the body, the path).
    package static let notImplementedOtherwise = ["ListDirectoryBuckets", "WriteGetObjectResponse"]

    private static let ours: [S3Route] = S3Operation.allCases.flatMap { operation -> [S3Route] in
        guard let route = operation.row.route, let subresource = route.subresource?.description else { return [] }
        let method = HTTPMethod(rawValue: route.method.rawValue)
        return (operation.row.accountAction == nil ? [route.level] : [route.level, .service]).map {
            S3Route($0, method, subresource, with: route.companion?.description, RoutedOperation(operation))
        }
    }

    private static let bucketConfigurations: [S3Route] =
        configuration("accelerate", "BucketAccelerateConfiguration", [.GET, .PUT])
        + configuration("abac", "BucketAbac", [.GET, .PUT])
        + configuration("logging", "BucketLogging", [.GET, .PUT])
        + configuration("metadataConfiguration", "BucketMetadataConfiguration", [.GET, .DELETE])
        + configuration("metadataTable", "BucketMetadataTableConfiguration", [.GET, .DELETE])
        + configuration("replication", "BucketReplication", [.GET, .PUT, .DELETE])
        + configuration("requestPayment", "BucketRequestPayment", [.GET, .PUT])
        + configuration("website", "BucketWebsite", [.GET, .PUT, .DELETE])
        + [
            S3Route(.bucket, .GET, "session", .notImplemented("CreateSession")),
            S3Route(.bucket, .POST, "metadataConfiguration", .notImplemented("CreateBucketMetadataConfiguration")),
            S3Route(.bucket, .POST, "metadataTable", .notImplemented("CreateBucketMetadataTableConfiguration")),
            S3Route(
                .bucket, .PUT, "metadataInventoryTable", .notImplemented("UpdateBucketMetadataInventoryTableConfiguration")),
            S3Route(
                .bucket, .PUT, "metadataAnnotationTable", .notImplemented("UpdateBucketMetadataAnnotationTableConfiguration")),
            S3Route(.bucket, .PUT, "metadataJournalTable", .notImplemented("UpdateBucketMetadataJournalTableConfiguration")),
        ]

    /// Configurations of which a bucket has many, each with an id.
    private static let bucketLists: [S3Route] = [
        ("analytics", "Analytics"), ("intelligent-tiering", "IntelligentTiering"), ("inventory", "Inventory"),
        ("metrics", "Metrics"),
    ].flatMap { subresource, name in
        [
            S3Route(.bucket, .GET, subresource, with: "id", .absent("GetBucket\(name)Configuration")),
            S3Route(.bucket, .GET, subresource, .absent("ListBucket\(name)Configurations")),
            S3Route(.bucket, .PUT, subresource, .absent("PutBucket\(name)Configuration")),
            S3Route(.bucket, .DELETE, subresource, .absent("DeleteBucket\(name)Configuration")),
        ]
    }

    private static let objects: [S3Route] = [
        S3Route(.object, .GET, "annotation", with: "annotationName", .notImplemented("GetObjectAnnotation")),
        S3Route(.object, .GET, "annotation", .notImplemented("ListObjectAnnotations")),
        S3Route(.object, .PUT, "annotation", .notImplemented("PutObjectAnnotation")),
        S3Route(.object, .DELETE, "annotation", .notImplemented("DeleteObjectAnnotation")),
        S3Route(.object, .PUT, "encryption", .notImplemented("UpdateObjectEncryption")),
        S3Route(.object, .POST, "select", .notImplemented("SelectObjectContent")),
        S3Route(.object, .GET, "torrent", .notImplemented("GetObjectTorrent")),
    ]

    private static func configuration(_ subresource: String, _ noun: String, _ methods: [HTTPMethod]) -> [S3Route] {
        methods.map { method in
            let verb =
                switch method {
                case .GET: "Get"
                case .DELETE: "Delete"
                default: "Put"
                }
            return S3Route(.bucket, method, subresource, .absent(verb + noun))
        }
    }
}
