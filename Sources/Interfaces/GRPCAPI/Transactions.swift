import Authorization
import Encryption
import Engines
import Fairness
import GRPCServer
import MetadataState
import NIOCore
import SharedOperations
import SwiftProtobuf

extension MetadataService {
    func commit(_ message: RPCCommitRequest, _ context: GRPCContext) -> GRPCReply<GRPCEncodedMessage> {
        .later { [self] in
            guard message.operations.count > 16 else { return try await answer(to: message, context) }
            let identity = try? caller(context).identity
            let account = identity?.owner.canonicalID ?? account(of: context) ?? ""
            return try await access.onWorker(of: account, tenant: identity?.tenant()) { try await answer(to: message, context) }
        }
    }

    private func answer(to message: RPCCommitRequest, _ context: GRPCContext) async throws -> GRPCEncodedMessage {
        // Of the operation that is looked at.
        var place: Int?
        do throws(S3Error) {
            // For the gate, eight operations weigh as much as one more request.
            let count = UInt64(message.operations.count)
            let made: Committed = try await once(
                message, context, byteCount: count << 13, work: count < 8 ? .write : nil,
                replay: { (steps: [], replies: $0) }
            ) {
                caller throws(S3Error) in
                try await commit(message, by: caller, &place)
            }
            place = nil
            let turn = await turnToAnswer(made.replies, context)
            defer { turn?.end() }
            do throws(S3Error) { return try await response(to: message, made, context) } catch {
                throw error == .reusedRequestID ? error : error.afterWriting
            }
        } catch {
            throw GRPCStatus(error, operation: place)
        }
    }

    private func commit(
        _ message: RPCCommitRequest, by caller: Caller, _ place: inout Int?
    ) async throws(S3Error) -> Committed {
        guard message.operations.count <= MetadataOperation.batchCountMax else {
            throw .invalid("a transaction can have at most \(MetadataOperation.batchCountMax) operations")
        }
        var steps: [Step] = []
        steps.reserveCapacity(message.operations.count)
        var rights = SharedRights()
        for (index, operation) in message.operations.enumerated() {
            place = index
            guard let operation = operation.operation else {
                throw .invalid("the operation is empty, or unknown to this release")
            }
            var request = try operation.request(by: caller)
            if let right = rights.right(of: request, by: access) {
                request.admit(right)
            } else {
                if Task.isCancelled { throw .clientLeft }
                request = try await access.admitted(request)
            }
            steps.append(Step(operation, request))
        }
        place = nil
        let puts = steps.compactMap { if case .put(let put) = $0.operation { put } else { nil } }
        let contents = try await contents(of: puts, on: caller.context.peer.eventLoop)
        return try await access.repeating(
            steps,
            decidedAgain: { steps throws(S3Error) in
                var steps = steps
                for index in steps.indices {
                    place = index
                    let step = steps[index]
                    steps[index] = Step(step.operation, try await access.decidedAgain(step.request))
                }
                return steps
            }
        ) { steps throws(S3Error) in try await commit(steps, contents, from: caller.context.peer, &place) }
    }

    private func commit(
        _ steps: [Step], _ contents: [PutContent], from peer: GRPCPeer, _ place: inout Int?
    ) async throws(S3Error) -> Committed {
        var contents = contents[...]
        var changes: [MetadataChange] = []
        // Of each change: its operation, and whether it only checks what the right to that depends on.
        var origins: [(place: Int, isGuard: Bool)] = []
        changes.reserveCapacity(steps.count)
        origins.reserveCapacity(steps.count)
        // Few transactions need the names, so they are collected only up to the last step that did.
        var (written, collectedCount) = (Set<ObjectName>(), 0)
        for (index, step) in steps.enumerated() {
            place = index
            if step.request.isCostlyToDecide { await peer.makeWay() }
            var looking = step
            if case .setAttributes = step.operation { looking = try await reading(for: step) }
            if looking.request.right?.dependsOnObject == true, step.namesObject {
                for earlier in steps[collectedCount..<index] where earlier.changesObject { written.insert(earlier.name) }
                collectedCount = index
                guard !written.contains(step.name) else {
                    throw .accessDenied("Authorization depends on an object that this transaction has already changed.")
                }
                changes.append(.checkObject(try await check(looking)))
                origins.append((index, true))
            }
            if let check = try precedingCheck(of: step) {
                changes.append(.checkObject(check))
                origins.append((index, false))
            }
            changes.append(try await change(step, &contents))
            origins.append((index, false))
        }
        place = nil
        let made = changes
        try await requireReadableSources(of: made, steps)
        let outcome: TransactionOutcome
        do throws(EngineError) { outcome = try await engine.commitOnce(made) } catch { throw S3Error(error) }
        switch outcome {
        case .committed(let replies):
            guard made.contains(where: \.opType.isCheck) else { return (steps, replies) }
            return (steps, zip(made, replies).compactMap { $0.opType.isCheck ? nil : $1 })
        case .refused(let change, let error):
            place = origins[change].place
            let request = steps[origins[change].place].request
            if origins[change].isGuard { throw .accessChanged }
            var refusal = access.disclosing(S3Error(error, for: request), to: request)
            refusal.rulesOutDuplicate = true
            throw refusal
        }
    }

    /// A short request can have a long response. The transaction is done, so this must not refuse it.
    private func turnToAnswer(_ replies: [MetadataReply], _ context: GRPCContext) async -> AccountTurns.Turn? {
        if objects.turns == nil { return nil }
        var byteCount = 0
        for case .read(let read?) in replies { byteCount += read.record.count + read.manifest.count + read.body.count }
        guard byteCount >= byteCountMaxAtOnce, let turn = await line(of: context)?.take() else { return nil }
        await context.peer.makeWay()
        return turn
    }

    private func response(
        to message: RPCCommitRequest, _ made: Committed, _ context: GRPCContext
    ) async throws(S3Error) -> GRPCEncodedMessage {
        var response = EncodedCommitResponse(resultCount: message.operations.count, appliedIndex: appliedIndex)
        var replies = made.replies[...]
        for (index, operation) in message.operations.enumerated() {
            var result = RPCCommitResponse.Result()
            switch (operation.operation, operation.isCheck ? nil : replies.popFirst()) {
            case (.check?, _), (.checkEmpty?, _): break
            case (.put?, .put(let put)?):
                response.append(put)
                continue
            case (.setTags?, .put(let put)?): result.revision = put.revision
            case (.setAttributes?, .put(let put)?): (result.revision, result.versionID) = (put.revision, put.versionID.text)
            case (.delete?, .deleted(let deleted)?):
                result.delete = RPCDeleteObjectResponse(deleted, appliedIndex: response.appliedIndex)
                result.revision = deleted.revision
            case (.get?, .read(nil)?): result.get = RPCGetObjectResponse()
            case (.get(let get)?, .read(let read?)?):
                let asked =
                    made.steps.isEmpty
                    ? try Step.Operation.get(get).request(by: try await newestCaller(context)) : made.steps[index].request
                result.get = try await permitted(asked) { request throws(S3Error) in try await object(read, request) }
                result.revision = result.get.object.revision
            default: throw .reusedRequestID
            }
            try response.append(result)
        }
        return response.message
    }

    private func object(_ read: ReadResult, _ request: ClientRequest) async throws(S3Error) -> RPCGetObjectResponse {
        let found = try request.answering { () throws(EngineError) in try SmallObject(read) }
        try access.check(found.info, for: request)
        let encryption = found.info.protection?.encryption
        // gRPC has no customer keys, and it is too late to refuse the transaction.
        var bytes = encryption?.kind == .customer ? nil : found.bytes
        if let sealed = bytes, let cipher = try await objects.cipher(for: encryption, customerKey: nil) {
            bytes = try request.answering { () throws(EngineError) in try cipher.open(sealed, of: found.info) }
        }
        return try RPCGetObjectResponse(try shown(found.info, to: request), bytes, request)
    }

    /// The conditions of a step whose own change cannot have any.
    private func precedingCheck(of step: Step) throws(S3Error) -> CheckObject? {
        switch step.operation {
        case .setTags: return try objects.taggingCheck(step.request)
        // As with GetObject, a caller who may not list the key is denied if it is missing.
        case .get where access.hidingMissingKeys(S3Error(EngineError(.noSuchKey)), from: step.request).code != "NoSuchKey":
            return CheckObject(
                bucket: try step.request.bucketReference(), key: try step.request.objectKey(),
                conditions: WriteConditions(ifMatch: [.any]))
        default: return nil
        }
    }

    private func isVersioned(_ bucket: String) -> Bool {
        (engine.bucketAtHand(bucket)?.versioning ?? .unversioned) != .unversioned
    }

    private func requireReadableSources(of changes: [MetadataChange], _ steps: [Step]) async throws(S3Error) {
        let updates = changes.filter {
            if case .setAttributes(let update) = $0 { isVersioned(update.bucket.name) } else { false }
        }
        if !updates.isEmpty { try await objects.requireReadableSources(of: updates, steps[0].request) }
    }

    private func update(_ message: RPCSetAttributes, _ request: ClientRequest) throws(S3Error) -> MetadataChange {
        let etag = EntityTag(unquoted: message.etag)
        guard etag != nil || message.etag.isEmpty && message.conditions.revision != nil else {
            throw .invalid("etag must be the object's ETag; it may be empty only with if_revision")
        }
        let update = SetObjectAttributes(
            bucket: try request.bucketReference(), key: try request.objectKey(), expected: etag.map { .tag($0) } ?? .any,
            attributes: try StoredAttributes(message.attributes), keepsTags: true,
            conditions: try request.under(message.conditions).writeConditions())
        return update.change
    }

    /// The step with the request by which it looks at its object. New attributes keep the bytes, as a copy does: that is reading.
    private func reading(for step: Step) async throws(S3Error) -> Step {
        var request = step.request
        (request.operation, request.right) = (.headObject, nil)
        return Step(step.operation, try await permitted(request) { $0 })
    }

    /// Checks that the object is unchanged since authorization.
    private func check(_ step: Step) async throws(S3Error) -> CheckObject {
        var newTags: [ResourceTag]?
        if case .setTags(let message) = step.operation { newTags = message.tags.map(ResourceTag.init) }
        do throws(S3Error) {
            let info = try await objects.objectInfo(step.request, newTags: newTags)
            var check = try CheckObject(info, of: step.request)
            // The revision also covers the owner and the access control list.
            if case .get = step.operation { check.conditions.ifRevision = info.revision }
            return check
        } catch {
            // What is not there can be asked for all the same, by whoever may know that.
            let error = access.hidingMissingKeys(error, from: step.request)
            guard error.code == "NoSuchKey", !step.changesObject else { throw error }
            return CheckObject(
                bucket: try step.request.bucketReference(), key: try step.request.objectKey(),
                conditions: WriteConditions(ifNoneMatch: [.any]))
        }
    }

    private func change(_ step: Step, _ contents: inout ArraySlice<PutContent>) async throws(S3Error) -> MetadataChange {
        var request: ClientRequest { step.request }
        switch step.operation {
        case .put(let message): return .putObject(try await put(contents.removeFirst(), as: message.object, step.request))
        case .delete: return .deleteObject(try DeleteObject(request, conditions: request.writeConditions))
        case .setTags(let message): return .setObjectTagging(try tagging(message, request))
        case .setAttributes(let message): return try update(message, request)
        case .get(let message):
            return .readObject(
                ReadObject(bucket: try request.bucketReference(), key: try request.objectKey(), withBody: !message.withoutBody))
        case .checkEmpty(let message):
            let (bucket, prefix) = (try request.bucketReference(), Array(message.prefix.utf8))
            return try request.answering { () throws(EngineError) in try CheckEmpty(bucket: bucket, prefix: prefix).change }
        case .check(let message):
            return .checkObject(
                CheckObject(
                    bucket: try request.bucketReference(), key: try request.objectKey(),
                    versionID: try message.versionID.isEmpty ? nil : request.versionID(),
                    tags: message.tags.map(ResourceTag.init), conditions: try request.writeConditions()))
        }
    }
}

/// The replies to all changes but the checks. There are no steps if an earlier attempt made the transaction.
private typealias Committed = (steps: [Step], replies: [MetadataReply])

private struct ObjectName: Hashable {
    var bucket: String
    var key: [UInt8]
}

/// An operation of a transaction, with the request by which it is decided. A class, because both are costly to copy.
private final class Step: Sendable {
    typealias Operation = RPCOperation.OneOf_Operation

    let operation: Operation
    let request: ClientRequest

    init(_ operation: Operation, _ request: consuming ClientRequest) {
        self.operation = operation
        self.request = request
    }

    var name: ObjectName { ObjectName(bucket: request.bucket, key: request.key) }

    var namesObject: Bool { if case .checkEmpty = operation { false } else { true } }

    var changesObject: Bool {
        switch operation {
        case .check, .checkEmpty, .get: false
        case .put, .delete, .setTags, .setAttributes: true
        }
    }
}

extension RPCOperation {
    /// The engine's replies leave it out.
    fileprivate var isCheck: Bool {
        switch operation {
        case .check?, .checkEmpty?: true
        case .put?, .delete?, .setTags?, .setAttributes?, .get?, nil: false
        }
    }
}

extension RPCOperation.OneOf_Operation {
    fileprivate func request(by caller: Caller) throws(S3Error) -> ClientRequest {
        switch self {
        case .put(let put): return try ClientRequest(putting: put.object, by: caller)
        case .delete(let delete): return try ClientRequest(deleting: delete, by: caller)
        case .setTags(let tagging): return try ClientRequest(tagging: tagging, by: caller)
        case .get(let get): return ClientRequest(.getObject, by: caller, bucket: get.bucket, key: get.key)
        case .setAttributes(let update):
            guard update.attributes.tags.isEmpty else {
                throw .invalid("set_attributes does not change tags: use set_tags")
            }
            // It takes the rights of a conditional put.
            let object = RPCObjectToPut.with {
                ($0.bucket, $0.key, $0.attributes) = (update.bucket, update.key, update.attributes)
                $0.conditions.ifMatch = update.etag.isEmpty ? update.conditions.ifMatch : [update.etag]
            }
            return try ClientRequest(putting: object, by: caller)
        case .checkEmpty(let check):
            guard check.prefix.utf8.count <= ObjectKey.byteCountMax else {
                throw .invalid("the prefix of check_empty can have at most \(ObjectKey.byteCountMax) bytes")
            }
            return ClientRequest(.listObjectsV2, by: caller, bucket: check.bucket, prefix: check.prefix)
        case .check(let check):
            // Tags are told by another action than the rest.
            let request = try ClientRequest(
                check.tags.isEmpty ? .headObject : .getObjectTagging, by: caller, bucket: check.bucket, key: check.key,
                versionID: check.versionID
            ).under(check.conditions)
            guard check.tags.count <= RecordLimits.tagCountMax else { throw .invalid("the check has too many tags") }
            return request
        }
    }
}
