package import Authorization
package import HTTP1Server
import NIOHTTP1
import SharedOperations

/// A request that is known to come from the identity it names. Its body is still to be read and verified.
package struct AdmittedRequest: Sendable {
    /// As the operation gets it, but for the body.
    package var request: S3Request
    let plan: BodyPlan

    /// Checks all of a request but its body.
    ///
    /// - Parameter named: is set as soon as the operation is known, for the sake of a request that is refused.
    package init(
        _ request: borrowing HTTPRequest, requestID: String, configuration: borrowing S3ServiceConfiguration,
        verifier: SignatureVerifier,
        operation named: inout RoutedOperation?
    ) throws(S3Error) {
        let now = configuration.clock()
        let target = try S3Target(
            parsing: request.target, host: configuration.domains.isEmpty ? nil : request.headers.first(name: "host"),
            domains: configuration.domains)
        var sent = S3HeaderPolicy.Sorted(try PresignedHeaders.merged(request.headers, with: target.query))
        let isOfAccount = sent.mayHave("x-amz-account-id") && sent.rest.contains(name: "x-amz-account-id")
        let ofAccount = isOfAccount ? target.resourceOfAccount : nil
        let routed =
            if let ofAccount {
                try S3Router.route(method: request.method, target: ofAccount, headers: sent.rest)
            } else {
                try S3Router.route(method: request.method, target: target, headers: sent.rest)
            }
        let operation = routed.operation
        named = routed

        // `merged` has added headers of authentication only for a URL of Version 2, whose verification merges them itself.
        let signature = try verifier.verify(
            method: request.method, target: target, headers: request.headers, sent.authentication, nowMilliseconds: now,
            isForAnyRegion: operation.has(.tellsRegion))
        if operation == .notImplemented, let name = routed.missingName {
            if signature.identity.isAnonymous { throw .accessDenied() }
            guard routed == .unknownSubresource else { throw .notImplemented(operation: name) }
            throw .unknownSubresource(S3Router.unknownSubresource(method: request.method, target: ofAccount ?? target) ?? "")
        }

        try S3HeaderPolicy.check(sent.rest, of: operation)
        let isAnonymous = signature.identity.isAnonymous
        if isAnonymous, target.query.items.contains(where: { $0.name.hasPrefix("response-") }) {
            throw .invalidRequest("Request specific response headers cannot be used for anonymous GET requests.")
        }
        let consistency = try S3Consistency(sent.rest, isAnonymous: isAnonymous, defaults: configuration.levels)
        var plan = try BodyPlan(
            operation: operation, contentLength: sent.contentLength, headers: sent.rest, signature: signature,
            limits: configuration.limits)
        if !target.query.items.isEmpty {
            if signature.identity.isVersion2 { try PresentedVersion2Signature.check(target.query, of: operation) }
            try MinIOExtensions.check(target.query, of: operation)
            plan.dropChecksumOfNothing(in: target.query)
            if target.query.contains(RevisionHeader.condition) {
                throw .invalidRequest("\(RevisionHeader.condition) must be a header, not a query parameter.")
            }
        }
        self.plan = plan
        if sent.mayHave("content-encoding") { S3HeaderPolicy.removeTransferCoding(from: &sent.rest) }
        self.request = S3Request(
            operation: operation, method: request.method, bucket: ofAccount?.bucket ?? target.bucket,
            key: ofAccount?.key ?? target.key, query: ofAccount?.query ?? target.query,
            host: sent.host, headers: sent.rest, identity: signature.identity, body: .none, requestID: requestID,
            nowMilliseconds: now,
            isSecure: request.isSecure, remoteAddress: request.remoteAddress, isVirtualHosted: target.isVirtualHosted,
            eventLoop: request.eventLoop,
            read: consistency.read, write: consistency.write)
        self.request.facts.origin.tlsVersion = request.tlsVersion?.rawValue
        self.request.facts.origin.contentHash = ContentHash(signature.payloadHash)
        self.request.missingName = routed.missingName
        self.request.facts.moment = try self.request.facts.checkedMoment(consistency.moment, operationName: routed.missingName)
        if let revision = consistency.ifRevision {
            switch operation {
            case .getObject, .headObject, .putObject, .copyObject, .completeMultipartUpload, .deleteObject, .renameObject,
                .putObjectTagging, .deleteObjectTagging:
                self.request.facts.ifRevision = revision
            default: throw .invalidRequest("\(self.request.operationName) does not support \(RevisionHeader.condition).")
            }
        }
    }
}
