import AdminDocuments
import IAM
import NIOHTTP1

extension AdminRoute {
    /// Every action of IAM's API. The body is JSON and not a form, as IAM's own is: any web page can have a browser send a form, and a node
    /// on a loopback address may ask for no credentials.
    static let access = AdminRoute(
        .POST, "/iam", action: "iam", audit: .ifCommand, hasBody: true,
        event: { call, answer in (try? AccessRequest(call.body)).map { AuditEvent($0, answer) } }
    ) { call throws(AdminError) in
        AdminJSON.encode(try await call.access.perform(try AccessRequest(call.body)))
    }
}

extension AccessRequest {
    fileprivate init(_ body: [UInt8]) throws(AdminError) {
        let fields = try RequestFields(body, known: ["action", "parameters", "account"])
        self.init(try fields.text("action"), try fields.texts("parameters"), account: try fields.textIfAny("account"))
    }
}

extension AuditEvent {
    fileprivate init(_ request: AccessRequest, _ answer: [UInt8]?) {
        var parameters = request.parameters
        // Who makes an access key need not have chosen its id.
        if request.action == "CreateAccessKey", parameters["AccessKeyId"] == nil, let answer {
            let value = try? AdminJSON.decode(AccessValue.self, answer)
            parameters["AccessKeyId"] = value?["AccessKey"]["AccessKeyId"].text
        }
        action = "iam:\(request.action.prefix(64))"
        let account = request.account.map { "account=\($0.prefix(128))" }
        target = [IAMRequest.subject(of: request.action) { parameters[$0] }, account ?? ""].filter { !$0.isEmpty }
            .joined(separator: " ")
        isCommand = !IAMRequest.isReading(request.action)
    }
}
