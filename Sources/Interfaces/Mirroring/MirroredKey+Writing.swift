import Engines
import MetadataState
import Migration
import S3Requests
import Synchronization

extension MirroredKey {
    /// - Parameter mayGoOn: false ends it with an error.
    /// - Returns: why a step was left out.
    func perform(_ plan: KeyPlan, progress: @escaping @Sendable () -> Void, mayGoOn: @escaping @Sendable () -> Bool)
        async throws -> String?
    {
        let endpoint = EndpointTarget(target, key: key, newest: plan.newest)
        var refusal: String?
        for step in plan.steps {
            guard mayGoOn() else { throw EngineError.superseded }
            do {
                switch step {
                case .copy(let id):
                    guard let object = try await original(id, mayGoOn: mayGoOn) else { continue }
                    guard object.headers.allSatisfy(Self.isHeader) else {
                        refusal = "its metadata has characters that an HTTP header cannot have"
                        continue
                    }
                    let lacksTags = try await insisting { try await copy(object, to: endpoint, progress: progress) }
                    mirror.state.withLock { $0.count(copied: 1, bytes: object.size) }
                    if lacksTags { try await setTags(of: object, version: nil) }
                case .delete:
                    try await insisting { try await endpoint.putDeleteMarker() }
                    mirror.state.withLock { $0.count(deleted: 1) }
                case .tag(let id, let copy):
                    guard let object = try await original(id) else { continue }
                    try await setTags(of: object, version: copy)
                }
            } catch let error as MigrationError where error.isAboutObject {
                refusal = "the target refuses \(error.code == "InvalidTag" ? "its tags" : "it"): \(error)"
            } catch let error as EngineError where error.code == .corruption {
                refusal = "it cannot be read here: \(error)"
            } catch let error as MigrationError where error.status == 403 {
                throw MigrationError("\(step.activity) is refused: \(error)", kind: error.kind)
            }
        }
        return refusal
    }

    /// A version that is left out cannot be put in its place later, so one refusal is not enough.
    private func insisting<Value>(_ write: () async throws -> Value) async throws -> Value {
        do { return try await write() } catch let error as MigrationError where error.isAboutObject { return try await write() }
    }

    /// - Returns: whether its tags are still to be set.
    private func copy(_ object: SourceObject, to endpoint: EndpointTarget, progress: @escaping @Sendable () -> Void)
        async throws -> Bool
    {
        var target = target
        let hasTags = target.hasTags && object.headers["x-amz-tagging"] != nil
        while true {
            // Only our own server gets conditions, for which the endpoint has to see every write.
            let endpoint = target.isOurs ? endpoint : EndpointTarget(target, key: key, newest: nil)
            do {
                _ = try await object.copy(to: endpoint) { _ in progress() }
                return target.defersTags
            } catch let error as MigrationError where !target.isOurs {
                if error.status == 403, !target.collapsesBlanks, object.collapsedHeaders != object.headers {
                    // Garage rejects the signature of a header with two spaces or a tab, and Ceph that of one with a tab.
                    target.collapsesBlanks = true
                } else if error.code == "InvalidTag", hasTags, !target.defersTags {
                    // MinIO takes only ASCII in tags, which must not cost the object its copy.
                    target.defersTags = true
                } else {
                    throw error
                }
            }
        }
    }

    /// Metadata that came through gRPC or the library can be any text.
    private static func isHeader(_ field: (key: String, value: String)) -> Bool {
        field.key.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && !#""(),/:;<=>?@[\]{}"#.utf8.contains($0) }
            && field.value.utf8.allSatisfy { $0 == 0x09 || $0 >= 0x20 && $0 != 0x7F }
    }

    private func setTags(of object: SourceObject, version: String?) async throws {
        let tags = try object.attributes().tags
        try await insisting { try await target.client.setTags(tags, of: key, version: version, in: target.bucket) }
    }
}

extension KeyPlan.Step {
    /// Tells the operator which permission is missing.
    fileprivate var activity: String {
        switch self {
        case .copy: "writing an object"
        case .delete: "deleting an object"
        case .tag: "setting an object's tags"
        }
    }
}
