package import Authorization
package import MetadataState
package import NIOCore
package import NIOHTTP1
package import SharedOperations
import TextFormats

/// A request that has been parsed, routed and authenticated: all that an operation's handler needs.
package struct S3Request: Sendable {
    /// What is decided, and what the operations that S3 shares with gRPC act on.
    package var facts: ClientRequest
    package let query: S3Query
    /// As the client reaches the service.
    package let host: String?
    /// Without `Host`, `Content-Length` and those of its signature. They cannot change, because `facts` is made from them.
    package let headers: HTTPHeaders
    package var body: S3RequestBody
    /// 16 upper-case hexadecimal digits, in `x-amz-request-id` and in error documents.
    package let requestID: String
    /// The bucket was named by the host, not by the path.
    package let isVirtualHosted: Bool
    package let eventLoop: any EventLoop
    /// See `RoutedOperation.missingName`.
    package var missingName: String?

    package init(
        operation: S3Operation, method: HTTPMethod, bucket: String, key: [UInt8], query: S3Query, host: String? = nil,
        headers: HTTPHeaders, identity: S3Identity, body: S3RequestBody, requestID: String, nowMilliseconds: UInt64,
        isSecure: Bool = false, remoteAddress: SocketAddress? = nil, isVirtualHosted: Bool = false, eventLoop: any EventLoop,
        read: ReadOptions = .linearizable, write: WriteConsistency = .strong
    ) {
        var facts = ClientRequest(
            operation, bucket: bucket, key: key, by: identity, from: RequestOrigin(address: remoteAddress, isSecure: isSecure),
            nowMilliseconds: nowMilliseconds)
        facts.ask(read: read, write: write)
        facts.add(headers)
        if !query.items.isEmpty { facts.add(query) }
        if case .POST = method, operation == .putObject {
            facts.origin.proof = .form(signedAt: S3Timestamp.seconds(headers.first(name: "x-amz-date")))
        }
        self.facts = facts
        self.query = query
        self.host = host
        self.headers = headers
        self.body = body
        self.requestID = requestID
        self.isVirtualHosted = isVirtualHosted
        self.eventLoop = eventLoop
    }

    package var operation: S3Operation { facts.operation }
    package var bucket: String { facts.bucket }
    package var key: [UInt8] { facts.key }
    package var identity: S3Identity { facts.identity }
    package var read: ReadOptions { facts.read }
    var operationName: String { missingName ?? operation.name }

    /// The same request after another decision.
    func with(_ facts: ClientRequest) -> S3Request {
        var request = self
        request.facts = facts
        return request
    }
}

/// A decoded query string, in order of appearance. Names and values are percent-decoded, and `+` is a space.
package struct S3Query: Sendable, Equatable {
    package struct Item: Sendable, Equatable {
        package var name: String
        /// `nil`: no `=`.
        package var value: [UInt8]?

        package init(name: String, value: [UInt8]?) {
            self.name = name
            self.value = value
        }
    }

    package var items: [Item]

    package init(items: [Item] = []) {
        self.items = items
    }

    package func contains(_ name: String) -> Bool {
        items.contains { $0.name == name }
    }

    /// The first value of that name as bytes; `nil` when the name is absent. An item without `=` has an empty value.
    package func bytes(_ name: String) -> [UInt8]? {
        items.first { $0.name == name }.map { $0.value ?? [] }
    }

    package func string(_ name: String) -> String? {
        bytes(name).map { String(decoding: $0, as: UTF8.self) }
    }
}
