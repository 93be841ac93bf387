import MetadataState
import Migration
import NIOHTTP1
package import S3Requests
import TextFormats

/// Whose server answers at an endpoint. Only ours keeps modification times and revisions, and is sure to honor every condition.
package enum StoreMaker: Sendable {
    case ours
    case minIO
    case other

    /// MinIO names this owner for all buckets, in every installation.
    private static let minIOOwnerID = "02d6176db174dc93cb1b899f7c6078f08654445fe8cf1b6ce98d8855f66bdbf4"

    /// A proxy may replace the header `Server`, but it leaves the other headers and the list of buckets alone.
    init(_ headers: HTTPHeaders, ownerOfBuckets: String? = nil) {
        if headers.areOurs {
            self = .ours
        } else {
            self = headers.areOfMinIO || ownerOfBuckets == Self.minIOOwnerID ? .minIO : .other
        }
    }
}

extension S3Client {
    /// The key must be allowed to list buckets.
    package func maker() async throws -> StoreMaker {
        let answer: (headers: HTTPHeaders, body: [UInt8])
        do { answer = try await send(.init()) } catch let error as MigrationError where error.status == 400 {
            // AWS gives only pages to an account that may have more than 10,000 buckets.
            answer = try await send(.init(query: ["max-buckets": "1"]))
        }
        return StoreMaker(answer.headers, ownerOfBuckets: try XMLReader.read(answer.body).child("Owner")?.value("ID"))
    }
}

/// What our buckets can have and another maker's may lack. A copy loses none of these unless the operator says so.
package enum StoreFeature: String, CaseIterable, Sendable {
    case versions
    case locks
    case tags
    case encryption

    func refusal(_ answer: MigrationError? = nil) -> MigrationError {
        MigrationError(
            "the destination does not keep its \(rawValue)\(answer.map { " (\($0))" } ?? ""): see --without \(rawValue)")
    }

    /// A store without the feature answers this request with 501.
    fileprivate func question(in bucket: String, key: ObjectKey) -> S3Client.Request {
        switch self {
        case .versions: .init(bucket: bucket, query: ["versions": "", "prefix": key.description, "max-keys": "2"])
        case .locks: .init(bucket: bucket, query: ["object-lock": ""])
        case .tags: .init(bucket: bucket, key: key, query: ["tagging": ""])
        case .encryption: .init(bucket: bucket, query: ["encryption": ""])
        }
    }
}

extension S3Client {
    /// Garage accepts the headers for tags, locks and encryption, and ignores them. So a store is asked before it gets any.
    /// - Parameter key: need not exist.
    func lackingFeatures(in bucket: String, key: ObjectKey) async throws -> Set<StoreFeature> {
        var lacking = Set<StoreFeature>()
        for feature in StoreFeature.allCases {
            do { try await send(feature.question(in: bucket, key: key)) } catch let error as MigrationError
                where !error.isTransient
            {
                if error.isUnsupported { lacking.insert(feature) }
            }
        }
        return lacking
    }
}
