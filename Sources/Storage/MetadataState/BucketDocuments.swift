/// What a bucket can be given besides its tags: each is a document of S3's, kept as its front writes it.
package enum BucketDocumentKind: UInt8, CaseIterable, Sendable {
    case policy = 1
    case cors = 2
    case publicAccessBlock = 3
    /// Whom else the bucket's owner lets use it.
    case accessControlList = 4
    /// Who owns objects that others write.
    case ownershipControls = 5
    /// Who is told of changes of its objects.
    case notification = 6
    /// A `LifecycleConfiguration`.
    case lifecycle = 7
    /// A `BucketEncryption`.
    case encryption = 8
    /// Some of its objects may still be only at the server that it is read through from. No client writes it.
    case readThrough = 9

    /// A thousand lifecycle rules fit with the longest ids and prefixes.
    package var byteCountMax: Int { self == .lifecycle ? 3 << 19 : BucketDocuments.byteCountMax }

    /// Whether it has a say in who may use the bucket.
    package var affectsAccess: Bool {
        switch self {
        case .policy, .publicAccessBlock, .accessControlList, .ownershipControls: true
        case .cors, .notification, .lifecycle, .encryption, .readThrough: false
        }
    }

    var neededVersion: ClusterVersion { self == .readThrough ? .safeDefaults : .oldestServed }
}

/// The value of "documents" + bucket id: all documents of a bucket that has some.
///
/// A record of its own, because buckets' records are kept in memory, and documents may be a thousand times as large.
package struct BucketDocuments: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1
    /// Of one document, except for lifecycle rules.
    package static let byteCountMax = 64 << 10

    private var documents: [BucketDocumentKind: [UInt8]] = [:]

    package init() {}

    package var isEmpty: Bool { documents.isEmpty }
    package var byteCount: Int { documents.values.reduce(0) { $0 + $1.count } }
    package var kinds: [BucketDocumentKind] { BucketDocumentKind.allCases.filter { documents[$0] != nil } }

    /// Empty: there is none.
    package subscript(kind: BucketDocumentKind) -> [UInt8] {
        get { documents[kind] ?? [] }
        set { documents[kind] = newValue.isEmpty ? nil : newValue }
    }

    package func encode() -> [UInt8] {
        var bytes = [Self.layoutVersion, UInt8(documents.count)]
        for kind in BucketDocumentKind.allCases {
            guard let document = documents[kind] else { continue }
            bytes.append(kind.rawValue)
            bytes.appendLittleEndian(UInt32(document.count))
            bytes.append(copying: document.span)
        }
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> BucketDocuments {
        var reader = RecordReader("BucketDocuments")
        try reader.readLayoutVersion(layoutVersion, bytes)
        var record = BucketDocuments()
        let count = try reader.readUInt8(bytes)
        var last: UInt8 = 0
        for _ in 0..<count {
            let code = try reader.readUInt8(bytes)
            guard let kind = BucketDocumentKind(rawValue: code), code > last else {
                throw RecordDamage("BucketDocuments", "a document's kind is unknown or out of order")
            }
            let document = try reader.readBytes(Int(try reader.readUInt32(bytes)), bytes)
            guard !document.isEmpty else { throw RecordDamage("BucketDocuments", "a document is empty") }
            record[kind] = document
            last = code
        }
        guard !record.isEmpty else { throw RecordDamage("BucketDocuments", "it has no documents") }
        try reader.expectEnd(bytes)
        return record
    }
}
