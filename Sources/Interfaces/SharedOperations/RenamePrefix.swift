package import Authorization
import Engines
import MetadataState

/// What gRPC has beyond S3: all objects of a prefix get another one.
extension ObjectOperations {
    /// Parts of the objects that are renamed together: each is a record that changes.
    private static var renamedPartCountMax: Int { 20_000 }

    /// Renames all objects whose keys begin with a prefix, at one instant, or none of them.
    ///
    /// - Parameters:
    ///   - request: for the list of these objects.
    ///   - newPrefix: in the place of the other one.
    ///   - isExclusive: no object may be replaced.
    /// - Returns: how many there were.
    /// - Throws: `InvalidRequest` for more than one transaction can have; `.accessChanged` where objects have come or gone meanwhile.
    package func renamePrefix(
        _ prefix: [UInt8], to newPrefix: [UInt8], isExclusive: Bool, _ request: ClientRequest
    ) async throws(S3Error) -> Int {
        let objects = try await renamedObjects(prefix, request)
        var renaming = request
        renaming.operation = .renameObject
        if isExclusive { renaming.ifNoneMatch = ["*"] }
        var bucket = try renaming.bucketReference()
        var changes: [MetadataChange] = []
        for (place, object) in objects.enumerated() {
            if Task.isCancelled { throw .clientLeft }
            let destination = newPrefix + object.key.bytes.dropFirst(prefix.count)
            guard !destination.starts(with: prefix) else {
                throw .invalidRequest("The new keys must not begin with the prefix being renamed.")
            }
            if request.isDecidedByPolicies {
                var reading = try await part(.getObject, of: renaming, on: object.key.bytes, &bucket)
                _ = try await part(.deleteObject, of: renaming, on: object.key.bytes, &bucket)
                // This node has the state of the listing, and the transaction checks what is found in it.
                reading.read = .eventual
                let info: ObjectInfo
                do throws(S3Error) { info = try await objectInfo(reading) } catch {
                    throw error.code == "NoSuchKey" ? .accessChanged : error
                }
                try await checkArrival(of: info, from: reading, at: destination, renaming, &bucket)
                changes.append(.checkObject(try CheckObject(info, of: reading)))
            }
            changes.append(
                .renameObject(
                    RenameObject(
                        bucket: bucket, source: object.key, destination: try ObjectKey(checking: destination, request),
                        owner: request.objectOwner, conditions: WriteConditions(ifNoneMatch: isExclusive ? [.any] : []),
                        emptiedPrefix: place == objects.count - 1 ? prefix : [])))
        }
        let made = changes.map { $0.resting(on: bucket) }
        try await requireReadableSources(of: made, request)
        let outcome = try await request.answering { () async throws(EngineError) in try await engine.commitOnce(made) }
        guard case .refused(let place, let error) = outcome else { return objects.count }
        guard case .renameObject(let refused) = made[place], error.code != .noSuchKey, error != .prefixHasOthers else {
            throw .accessChanged
        }
        throw S3Error(error, bucket: request.bucket, key: refused.destination.bytes)
    }

    private func renamedObjects(_ prefix: [UInt8], _ request: ClientRequest) async throws(S3Error) -> [ListedObject] {
        // Where policies decide, each object has a check beside its renaming.
        let countMax = MetadataOperation.batchCountMax / (request.isDecidedByPolicies ? 2 : 1)
        let page = try await firstObjects(countMax, of: prefix, request)
        func refuse(_ what: String) -> S3Error {
            .invalidRequest("The prefix \"\(String(decoding: prefix, as: UTF8.self))\" has \(what) can be renamed at once.")
        }
        guard page.nextStartAfter == nil else { throw refuse("more than the \(countMax) objects that") }
        let partCount = page.objects.reduce(0) { $0 + Int($1.etag.partCount) }
        guard partCount <= Self.renamedPartCountMax else {
            throw refuse("objects with \(partCount) parts in total, but only \(Self.renamedPartCountMax)")
        }
        // They stand in the records, and are written anew.
        let byteCount = page.objects.map(\.size).filter { $0 <= VersionBody.inlineByteCountMax }.reduce(0, +)
        let byteCountMax = MetadataOperation.transactionByteCountMax
        guard byteCount <= byteCountMax else {
            throw refuse("\(byteCount) bytes in objects of at most 128 KiB, but only \(byteCountMax)")
        }
        return Array(page.objects)
    }
}

extension MetadataChange {
    /// As all changes of a transaction do, which have one cause.
    fileprivate func resting(on bucket: BucketReference) -> MetadataChange {
        switch self {
        case .checkObject(var check):
            check.bucket = bucket
            return .checkObject(check)
        case .renameObject(var rename):
            rename.bucket = bucket
            return .renameObject(rename)
        default: return self
        }
    }
}
