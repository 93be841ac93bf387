import AdminDocuments
import NIOHTTP1

extension AdminRoute {
    /// A part of a rewind that takes some seconds: whoever asks goes on with the next.
    static let rewindBucket = AdminRoute(
        .POST, "/buckets/rewind", action: "rewind-bucket", hasBody: true,
        event: { call, _ in (try? RewindRequest(call.body)).map { AuditEvent($0) } }
    ) { call throws(AdminError) in
        AdminJSON.encode(try await call.buckets.rewind(try RewindRequest(call.body)))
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
