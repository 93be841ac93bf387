package import AdminDocuments
import Authorization
import Encryption
import Engines
import KeyManagement
import MetadataState
import NIOHTTP1

extension AdminRoute {
    /// A part of a rewind that takes some seconds: whoever asks goes on with the next.
    static let rewindBucket = AdminRoute(
        .POST, "/buckets/rewind", action: "rewind-bucket", audit: .ifCommand, hasBody: true,
        event: { call, _ in (try? RewindRequest(call.body)).map { AuditEvent($0) } }
    ) { call throws(AdminError) in
        AdminJSON.encode(try await call.buckets.rewind(try RewindRequest(call.body), by: call.caller?.operatorName))
    }
}

extension RewindRequest {
    fileprivate init(_ body: [UInt8]) throws(AdminError) {
        let fields = try RequestFields(body, known: ["bucket", "prefix", "to", "index", "after", "perform"])
        self.init(
            bucket: try fields.text("bucket"), prefix: try fields.textIfAny("prefix") ?? "", to: try fields.text("to"),
            index: try fields.number("index", in: 1...UInt64(Int64.max)), after: try fields.textIfAny("after"),
            perform: try fields.flag("perform") ?? false)
    }
}

extension AuditEvent {
    fileprivate init(_ request: RewindRequest) {
        self.init(
            action: request.perform ? "rewind-bucket" : "plan-rewind",
            target: "bucket=\(request.bucket.prefix(64)) to=\(request.to.prefix(64))",
            isCommand: request.perform)
    }
}

extension AdministeredNode: BucketAdministration {
    package func rewind(_ request: RewindRequest, by operatorName: String?) async throws(AdminError) -> RewindDocument {
        try await rewind(request, by: operatorName, on: engine)
    }

    private func rewind(_ request: RewindRequest, by operatorName: String?, on engine: some CoordinatedEngine)
        async throws(AdminError) -> RewindDocument
    {
        guard let moment = Moment(request.to) else {
            throw AdminError(
                .badRequest, "MalformedRequest",
                "'\(request.to.prefix(64))' is not a valid point in time; use a time like 2026-12-24T18:00:00Z, or a log index."
            )
        }
        let rewind = try await administering { () async throws(AdministrationError) in
            try await BucketRewind.byOperator(
                operatorName, on: engine, bucket: request.bucket, prefix: Array(request.prefix.utf8), to: moment,
                start: request.index,
                checkKey: { [keys] in await keys.problem(with: $0) })
        }
        do throws(EngineError) {
            let page = try await rewind.page(after: Array((request.after ?? "").utf8), isTrial: !request.perform)
            return RewindDocument(
                index: rewind.start,
                keys: page.keys.map {
                    RewindDocument.Key(key: "\($0.key)", outcome: RewindDocument.Outcome($0.outcome), bytes: $0.size)
                }, next: page.next.map { String(decoding: $0, as: UTF8.self) }, mayLackKeys: page.mayLackKeys)
        } catch {
            guard error.code == .quotaExceeded else { throw AdminError(error, ifUnknown: "A retry resumes the rewind.") }
            throw AdminError(
                .conflict, "QuotaExceeded",
                "The rewind stopped partway, because \(error.detail). Each object that it brings back is a new version. "
                    + "Raise the quota, and run it again.")
        }
    }
}

extension RewindDocument.Outcome {
    fileprivate init(_ outcome: BucketRewind<some ObjectEngine>.Outcome) {
        self =
            switch outcome {
            case .bringBack: .bringBack
            case .replace: .replace
            case .remove: .remove
            case .writtenMeanwhile: .writtenMeanwhile
            case .unknown: .unknown
            }
    }
}
