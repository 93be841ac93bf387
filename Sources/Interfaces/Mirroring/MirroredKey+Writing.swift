import Engines
import MetadataState
import Migration
import NIOCore
import NIOHTTP1
import S3API
import S3Requests
import Synchronization

extension MirroredKey {
    /// - Parameter mayGoOn: false ends it with an error.
    /// - Returns: why something of the key is not copied.
    func perform(_ plan: KeyPlan, progress: @escaping @Sendable () -> Void, mayGoOn: @escaping @Sendable () -> Bool)
        async throws
        -> String?
    {
        let endpoint = EndpointTarget(target, key: key, newest: plan.newest)
        var (obstacle, hasObject) = (plan.obstacle, plan.newest != nil)
        for step in plan.steps {
            guard mayGoOn() else { throw EngineError(.unavailable, "this node is no longer the leader") }
            do {
                switch step {
                case .copy(let id):
                    guard let object = try await original(id, mayGoOn: mayGoOn) else { continue }
                    guard object.headers.allSatisfy(Self.isHeader) else {
                        obstacle = "its metadata has characters that an HTTP header cannot have"
                        continue
                    }
                    try await copy(object, to: endpoint, progress: progress)
                    mirror.state.withLock { $0.count(copied: 1, bytes: object.size) }
                    hasObject = true
                case .delete:
                    guard hasObject else { continue }
                    try await endpoint.putDeleteMarker()
                    mirror.state.withLock { $0.count(deleted: 1) }
                    hasObject = false
                case .tag(let id, let copy):
                    guard let object = try await original(id) else { continue }
                    try await setTags(try object.attributes().tags, version: copy)
                }
            } catch let error as MigrationError where error.isAboutObject {
                obstacle = "the target refuses it: \(error)"
            } catch let error as EngineError where error.code == .corruption {
                obstacle = "it cannot be read here: \(error)"
            }
        }
        return obstacle
    }

    private func copy(_ object: SourceObject, to endpoint: EndpointTarget, progress: @escaping @Sendable () -> Void)
        async throws
    {
        do { _ = try await object.copy(to: endpoint) { _ in progress() } } catch let error as MigrationError
            where error.status == 403 && !target.isOurs && object.collapsedHeaders != object.headers
        {
            // Garage rejects the signature of a header with two spaces or a tab, and Ceph that of one with a tab.
            var target = target
            target.collapsesBlanks = true
            _ = try await object.copy(to: EndpointTarget(target, key: key, newest: nil)) { _ in progress() }
        }
    }

    /// Metadata that came through gRPC or the library can be any text.
    private static func isHeader(_ field: (key: String, value: String)) -> Bool {
        field.key.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F && !#""(),/:;<=>?@[\]{}"#.utf8.contains($0) }
            && field.value.utf8.allSatisfy { $0 == 0x09 || $0 >= 0x20 && $0 != 0x7F }
    }

    private func setTags(_ tags: [ResourceTag], version: String?) async throws {
        var request = S3Client.Request(
            method: .DELETE, bucket: target.bucket, key: key, query: ["tagging": "", "versionId": version])
        if !tags.isEmpty {
            var document = XMLWriter(root: "Tagging")
            document.open("TagSet")
            for tag in tags {
                document.open("Tag")
                document.element("Key", tag.key)
                document.element("Value", tag.value)
                document.close("Tag")
            }
            document.close("TagSet")
            (request.method, request.body) = (.PUT, Array(document.finish(root: "Tagging").readableBytesView))
        }
        try await target.client.send(request)
    }
}
