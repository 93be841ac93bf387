/// Fails with `.bucketAlreadyOwnedByYou` or `.bucketAlreadyExists`.
package struct CreateBucket: Hashable, Sendable {
    package var name: String
    package var owner: Owner
    package var location: String
    /// Those that it has from its beginning, each of at most `BucketDocuments.byteCountMax`.
    package var documents: BucketDocuments
    /// It travels as the operation's (`MetadataOperation.cause`).
    package var cause: ChangeCause?

    package init(name: String, owner: Owner, location: String, documents: BucketDocuments = BucketDocuments()) {
        self.name = name
        self.owner = owner
        self.location = location
        self.documents = documents
    }
}

extension CreateBucket: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .createBucket(self) }
    var targetBucket: BucketReference? { nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        let needed = documents.kinds.map(\.neededVersion).max() ?? .oldestServed
        return OperationTraits(
            documents.isEmpty ? .createBucket : .createBucketWithDocuments, needs: needed, body: nil,
            extraByteCount: documents.byteCount)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(name)
        encoder.write(owner)
        encoder.write(location)
        if documents.isEmpty { return }
        let bytes = documents.encode()
        encoder.write(bytes.span)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(name: decoder.readText(), owner: decoder.readOwner(), location: decoder.readText())
        guard decoder.changeType == .createBucketWithDocuments else { return }
        let bytes = try decoder.readBytes()
        do { documents = try unsafe BucketDocuments.decode(bytes.span.bytes) } catch {
            throw DecodingError("a bucket's documents cannot be read")
        }
    }
}
