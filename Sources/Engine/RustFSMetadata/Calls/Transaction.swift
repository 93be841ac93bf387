import Engines
import MetadataState

/// A list of changes that are applied atomically.
///
/// ```swift
/// var transaction = Transaction()
/// transaction.require(.absent, of: "users/ada", in: "accounts")
/// transaction.put("users/ada", in: "accounts", .bytes(record))
/// transaction.put("emails/ada@example.org", in: "accounts", .bytes([]), if: .absent)
/// try await engine.commit(transaction)
/// ```
///
/// Each step sees the effects of earlier steps. The limits are 1,000 steps, 128 KiB per body and 8 MiB in total.
public struct Transaction: Sendable {
    enum Step: Sendable {
        case put(key: String, bucket: String, ObjectBody, PutOptions)
        case delete(key: String, bucket: String, VersionID?, WriteCondition?, revision: UInt64?)
        case setTags([String: String], key: String, bucket: String)
        case require(WriteCondition?, revision: UInt64?, key: String, bucket: String)
        case requireEmpty(prefix: String, bucket: String)
        case setAttributes(ObjectAttributes, key: String, bucket: String, WriteCondition?, revision: UInt64?)
        case get(key: String, bucket: String, withBody: Bool)
    }

    var steps: [Step] = []

    public init() {}

    /// Adds a step that works like ``MetadataEngine/putObject(_:in:_:attributes:if:)``.
    public mutating func put(
        _ key: String, in bucket: String, _ body: ObjectBody, attributes: ObjectAttributes = ObjectAttributes(),
        if condition: WriteCondition? = nil
    ) { put(key, in: bucket, body, attributes: attributes, if: condition, ifRevision: nil) }

    /// Adds a step that works like ``MetadataEngine/putObject(_:in:_:attributes:if:ifRevision:lease:modifiedMilliseconds:)``.
    @_disfavoredOverload
    public mutating func put(
        _ key: String, in bucket: String, _ body: ObjectBody, attributes: ObjectAttributes = ObjectAttributes(),
        if condition: WriteCondition? = nil, ifRevision revision: UInt64? = nil, lease: LeaseID? = nil,
        modifiedMilliseconds: UInt64? = nil
    ) {
        let options = PutOptions(
            attributes: attributes, condition: condition, revision: revision, lease: lease,
            modifiedMilliseconds: modifiedMilliseconds)
        steps.append(.put(key: key, bucket: bucket, body, options))
    }

    /// Adds a step that works like ``MetadataEngine/deleteObject(_:in:versionID:if:)``.
    public mutating func delete(
        _ key: String, in bucket: String, versionID: VersionID? = nil, if condition: WriteCondition? = nil
    ) { steps.append(.delete(key: key, bucket: bucket, versionID, condition, revision: nil)) }

    /// Adds a step that works like ``MetadataEngine/deleteObject(_:in:versionID:if:ifRevision:)``.
    public mutating func delete(
        _ key: String, in bucket: String, versionID: VersionID? = nil, if condition: WriteCondition? = nil,
        ifRevision revision: UInt64?
    ) { steps.append(.delete(key: key, bucket: bucket, versionID, condition, revision: revision)) }

    /// Adds a step that works like ``MetadataEngine/setObjectTags(_:of:in:)``.
    public mutating func setTags(_ tags: [String: String], of key: String, in bucket: String) {
        steps.append(.setTags(tags, key: key, bucket: bucket))
    }

    /// Adds a step that replaces all of an object's attributes, including its tags, and keeps its body and its lease.
    ///
    /// With versioning, it makes a new version that shares the body. Its result is ``CommittedStep/put(_:)``.
    public mutating func setAttributes(
        _ attributes: ObjectAttributes, of key: String, in bucket: String, if condition: WriteCondition? = nil,
        ifRevision revision: UInt64? = nil
    ) { steps.append(.setAttributes(attributes, key: key, bucket: bucket, condition, revision: revision)) }

    /// Adds a step that fails the transaction if an object's key starts with the prefix.
    ///
    /// A transaction may have 16 such steps, which together may pass over 10,000 keys that delete markers hide.
    public mutating func requireEmpty(prefix: String, in bucket: String) {
        steps.append(.requireEmpty(prefix: prefix, bucket: bucket))
    }

    /// Adds a step that changes nothing, but fails the transaction unless the object meets the condition.
    public mutating func require(_ condition: WriteCondition, of key: String, in bucket: String) {
        steps.append(.require(condition, revision: nil, key: key, bucket: bucket))
    }

    /// Adds a step that fails the transaction unless the object has this ``Object/revision``. 0 requires that it does not exist.
    public mutating func require(revision: UInt64, of key: String, in bucket: String) {
        steps.append(.require(nil, revision: revision, key: key, bucket: bucket))
    }

    /// Adds a step that fails the transaction unless the caller still holds the lock, or is still the leader.
    public mutating func require(_ ownership: Ownership) {
        require(revision: ownership.token, of: ownership.key, in: ownership.bucket)
    }

    /// Adds a step that reads an object as it is at this point of the transaction.
    ///
    /// ``MetadataEngine/commitAndRead(_:)`` returns the result. The reads of one transaction may total 1 MiB.
    public mutating func get(_ key: String, in bucket: String, withBody: Bool = true) {
        steps.append(.get(key: key, bucket: bucket, withBody: withBody))
    }
}

/// The result of one step of a transaction.
public enum CommittedStep: Sendable, Hashable {
    case put(WrittenVersion)
    case deleted(DeletedVersion)
    /// The step replaced tags, checked a condition or read an object.
    case done
}

/// The result of one step of a transaction, with what the step has read.
public struct StepResult: Sendable, Hashable {
    public var step = CommittedStep.done
    /// The revision that the step made or read, or 0 if there is none.
    public var revision: UInt64 = 0
    /// What ``Transaction/get(_:in:withBody:)`` found. It is `nil` if the object does not exist, and for other steps.
    public var content: FetchedObject?

    fileprivate init(_ asked: Transaction.Step, _ reply: MetadataReply) throws(MetadataError) {
        switch (asked, reply) {
        case (.put, .put(let result)), (.setAttributes, .put(let result)):
            (step, revision) = (.put(WrittenVersion(result)), result.revision)
        case (.delete, .deleted(let result)): (step, revision) = (.deleted(DeletedVersion(result)), result.revision)
        case (.setTags, .put(let result)): revision = result.revision
        case (.get(let key, _, _), .read(let result?)):
            do throws(EngineError) { content = try FetchedObject(key, SmallObject(result)) } catch {
                throw MetadataError(error)
            }
            revision = content?.object.revision ?? 0
        default: break
        }
    }
}

extension MetadataEngine {
    /// Applies all the changes of a transaction, or none of them.
    ///
    /// - Returns: One result for each step.
    /// - Throws: The error that the failed step would throw on its own. ``MetadataError/stepIndex`` identifies the step.
    @discardableResult
    public func commit(_ transaction: Transaction) async throws(MetadataError) -> [CommittedStep] {
        try await commitAndRead(transaction).map(\.step)
    }

    /// Works like ``commit(_:)``, and also returns each step's revision and the objects that the transaction has read.
    public func commitAndRead(_ transaction: Transaction) async throws(MetadataError) -> [StepResult] {
        var changes: [MetadataChange] = []
        var checked: Set<String> = []
        for (index, step) in transaction.steps.enumerated() {
            do throws(MetadataError) {
                if case .put(_, let bucket, .bytes, _) = step, checked.insert(bucket).inserted {
                    try await refuseIfEncrypting(bucket)
                }
                changes.append(try change(step))
            } catch {
                throw MetadataError(error.code, error.message, stepIndex: index)
            }
        }
        let made = changes
        try await requireReadableSources(of: made)
        let outcome = try await core.writing { () async throws(EngineError) in try await engine.commit(made) }
        switch outcome {
        case .refused(let index, let error): throw MetadataError(error, stepIndex: index)
        case .committed(let replies):
            return try zip(transaction.steps, replies).map { pair throws(MetadataError) in try StepResult(pair.0, pair.1) }
        }
    }

    private func requireReadableSources(of changes: [MetadataChange]) async throws(MetadataError) {
        let replacements = changes.compactMap { Replacement($0) }
        // A missing bucket is reported by the commit, which knows the step.
        let versioned = replacements.filter {
            (engine.bucketAtHand($0.bucket.name)?.versioning ?? .unversioned) != .unversioned
        }
        if versioned.isEmpty { return }
        let failures = try await answering { () async throws(EngineError) in try await engine.probe(versioned) { _ in nil } }
        for case (let replacement, .body(let error)) in failures {
            throw MetadataError(error, stepIndex: changes.firstIndex { Replacement($0) == replacement } ?? 0)
        }
    }

    private func change(_ step: Transaction.Step) throws(MetadataError) -> MetadataChange {
        var content: StoredContent?
        if case .put(_, _, let body, _) = step { content = try StoredContent(body) }
        do throws(EngineError) {
            switch (step, content) {
            case (.put(let key, let bucket, _, let options), let content?):
                return .putObject(try core.putRequest(key, in: core.reference(to: bucket), content, options))
            case (.put, nil): preconditionFailure("a body has a content")
            case (.delete(let key, let bucket, let versionID, let condition, let revision), _):
                return .deleteObject(
                    DeleteObject(
                        bucket: core.reference(to: bucket), key: try ObjectKey(key), versionID: versionID?.value,
                        owner: core.owner,
                        conditions: WriteConditions(condition, revision: revision)))
            case (.setTags(let tags, let key, let bucket), _):
                return .setObjectTagging(
                    SetObjectTagging(
                        bucket: core.reference(to: bucket), key: try ObjectKey(key), tags: ResourceTag.sorted(tags)))
            case (.requireEmpty(let prefix, let bucket), _):
                return .checkEmpty(try CheckEmpty(bucket: core.reference(to: bucket), prefix: Array(prefix.utf8)))
            case (.setAttributes(let attributes, let key, let bucket, let condition, let revision), _):
                return .setAttributes(
                    SetObjectAttributes(
                        bucket: core.reference(to: bucket), key: try ObjectKey(key), attributes: attributes.stored,
                        conditions: WriteConditions(condition, revision: revision)))
            case (.get(let key, let bucket, let withBody), _):
                return .readObject(ReadObject(bucket: core.reference(to: bucket), key: try ObjectKey(key), withBody: withBody))
            case (.require(let condition, let revision, let key, let bucket), _):
                return .checkObject(
                    CheckObject(
                        bucket: core.reference(to: bucket), key: try ObjectKey(key),
                        conditions: WriteConditions(condition, revision: revision)))
            }
        } catch { throw MetadataError(error) }
    }
}
