/// Gives the newest version of an object another key in its bucket. Its bytes stay where they are.
///
/// With versioning the destination gets a new version, and the source a delete marker above its versions, which stay.
package struct RenameObject: Hashable, Sendable {
    package var bucket: BucketReference
    package var source: ObjectKey
    package var destination: ObjectKey
    /// Of the delete marker. The object keeps its own.
    package var owner: Owner
    /// The source must exist in any case. No object: `.noSuchKey`.
    package var sourceConditions: WriteConditions
    /// Of what is at the destination. No object where there must be one: `.preconditionFailed`.
    package var conditions: WriteConditions
    /// Not empty: the source must be the last object whose key begins so.
    package var emptiedPrefix: [UInt8]
    /// A renaming that comes again succeeds, and changes nothing, as long as the object that it made is the newest of its key.
    package var token: IdempotencyToken?

    package init(
        bucket: BucketReference, source: ObjectKey, destination: ObjectKey, owner: Owner,
        sourceConditions: WriteConditions = WriteConditions(), conditions: WriteConditions = WriteConditions(),
        emptiedPrefix: [UInt8] = [], token: IdempotencyToken? = nil
    ) {
        self.bucket = bucket
        self.source = source
        self.destination = destination
        self.owner = owner
        self.sourceConditions = sourceConditions
        self.conditions = conditions
        self.emptiedPrefix = emptiedPrefix
        self.token = token
    }
}

extension RenameObject: LoggedRequest {
    package typealias Reply = PutObjectResult

    package var change: MetadataChange { .renameObject(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [source, destination] }
    var traits: OperationTraits { OperationTraits(.renameObject, body: nil, extraByteCount: 0, positionCount: 2) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(source)
        encoder.write(destination)
        encoder.write(owner)
        encoder.write(sourceConditions)
        encoder.write(conditions)
        encoder.write(emptiedPrefix.span)
        encoder.write(token != nil)
        guard let token else { return }
        encoder.writeInteger(token.high)
        encoder.writeInteger(token.low)
        encoder.writeInteger(token.parameters)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), source: decoder.readKey(), destination: decoder.readKey(), owner: decoder.readOwner(),
            sourceConditions: decoder.readConditions(), conditions: decoder.readConditions(), emptiedPrefix: decoder.readBytes()
        )
        guard try decoder.readPresence() else { return }
        token = try IdempotencyToken(high: decoder.readUInt64(), low: decoder.readUInt64(), parameters: decoder.readUInt64())
    }
}
