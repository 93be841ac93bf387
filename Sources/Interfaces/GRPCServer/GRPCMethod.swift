import HTTP1Server
package import NIOCore
package import RequestLog
package import SwiftProtobuf

/// A service: its name and its methods, as they stand in the path of a call (`/rustfs.metadata.v1.Metadata/PutObject`).
package struct GRPCService: Sendable {
    /// With its package.
    package var name: String
    package var methods: [String: GRPCMethod]

    /// For handlers that bound the work of decoding by themselves.
    package init(name: String, methods: [String: GRPCMethod]) {
        self.name = name
        self.methods = methods
    }

    /// For requests that have no more than a name in them.
    init(name: String, ofShortRequests methods: [String: GRPCMethod]) {
        self.init(name: name, methods: methods)
        for method in methods.keys { self.methods[method]?.shape = .short }
    }

    /// - Parameters:
    ///   - descriptorSet: as of `GRPCReflection`. It tells what a request may cost to decode.
    ///   - onFailure: is told of each call that ends with an error, on its event loop.
    ///   - account: whose memory a call takes, as its `authorization` header proves. Nil: the caller is not known.
    ///   - identify: adds the caller to a call's record.
    ///   - checkCluster: may refuse a call that names a cluster, before its handler runs.
    /// - Throws: if the descriptors cannot be read.
    package init(
        name: String, descriptorSet: String, onFailure: @escaping @Sendable (GRPCStatus, GRPCContext) -> Void,
        account: @escaping @Sendable (GRPCContext) -> String? = { _ in nil },
        identify: (@Sendable (inout RequestRecord, GRPCContext) -> Void)? = nil,
        checkCluster: (@Sendable (String, GRPCContext) -> GRPCStatus?)? = nil, methods: [String: GRPCMethod]
    ) throws {
        self.init(name: name, methods: methods)
        for (method, shape) in try GRPCMessageShape.ofMethods(of: name, in: descriptorSet) {
            self.methods[method]?.shape = shape
            self.methods[method]?.onFailure = onFailure
            self.methods[method]?.account = account
            self.methods[method]?.identify = identify
            self.methods[method]?.checkCluster = checkCluster
        }
    }
}

/// What answers the calls of one method. Handlers run on the event loop of the client's connection, and so do their tasks: they must
/// suspend, never block.
package struct GRPCMethod: Sendable {
    enum Handler: Sendable {
        case unary(@Sendable (ByteBuffer, GRPCContext) -> GRPCReply<GRPCEncodedMessage>)
        /// Runs when the client has sent its only message.
        case serverStream(@Sendable (ByteBuffer, GRPCContext, GRPCStream) async throws -> Void)
        /// Runs at once.
        case stream(@Sendable (GRPCContext, GRPCStream) async throws -> Void)
    }

    package typealias Answer = @Sendable () async throws -> GRPCEncodedMessage

    private(set) var handler: Handler
    /// A unary call whose message has this size is costly.
    private(set) var costlyByteCount = 16 << 10
    /// Nil: only the length of its requests is bounded.
    fileprivate(set) var shape: GRPCMessageShape?
    fileprivate(set) var onFailure: (@Sendable (GRPCStatus, GRPCContext) -> Void)?
    /// See `endless`.
    private(set) var isEndless = false
    private(set) var isUpload = false
    fileprivate(set) var account: (@Sendable (GRPCContext) -> String?)?
    fileprivate(set) var identify: (@Sendable (inout RequestRecord, GRPCContext) -> Void)?
    fileprivate(set) var checkCluster: (@Sendable (String, GRPCContext) -> GRPCStatus?)?
    /// What records call it.
    var name = ""
    /// What a unary call with this message reserves for its response. Nil: the response is no larger than the request.
    private(set) var answerByteCount: (@Sendable (ByteBuffer) -> Int)?

    /// The same unary method, whose calls start only when so many bytes are reserved for making the response.
    /// - Parameter path: field numbers. Only requests that have this field reserve anything.
    package func reserving(_ byteCount: Int, ifField path: [UInt64] = []) -> GRPCMethod {
        var method = self
        method.answerByteCount = { $0.mayHaveField(at: path[...]) ? byteCount : 0 }
        return method
    }

    /// The same unary method, whose calls are costly however short their messages are.
    package var costly: GRPCMethod {
        var method = self
        method.costlyByteCount = 0
        return method
    }

    /// The same method, whose costly unary calls are decoded, handled and encoded inside `wrap`.
    package func wrappingCostlyCalls(
        _ wrap: @escaping @Sendable (GRPCContext, Answer) async throws -> GRPCEncodedMessage
    ) -> GRPCMethod {
        guard case .unary(let reply) = handler else { return self }
        var method = self
        method.handler = .unary { [costlyByteCount] bytes, context in
            guard bytes.readableBytes >= costlyByteCount else { return reply(bytes, context) }
            return .later { try await wrap(context) { try await reply(bytes, context).response() } }
        }
        return method
    }

    /// The same method, whose calls go on until the client leaves, as those of a watch. A server that stops ends them first, with UNAVAILABLE,
    /// instead of waiting for them.
    package var endless: GRPCMethod {
        var method = self
        method.isEndless = true
        return method
    }

    /// One message, one response.
    package static func unary<Request: Message, Response: Message>(
        _ reply: @escaping @Sendable (Request, GRPCContext) -> GRPCReply<Response>
    ) -> GRPCMethod {
        GRPCMethod(
            handler: .unary { bytes, context in
                do throws(GRPCStatus) {
                    return reply(try Request(decoding: bytes), context).map { response throws(GRPCStatus) in
                        try GRPCEncodedMessage(response)
                    }
                } catch {
                    return .failed(error)
                }
            })
    }

    /// As `unary`, for a handler that decodes the message and encodes the response itself.
    package static func encoded(
        _ reply: @escaping @Sendable (ByteBuffer, GRPCContext) -> GRPCReply<GRPCEncodedMessage>
    ) -> GRPCMethod {
        GRPCMethod(handler: .unary(reply))
    }

    /// One message, many responses. The call ends well when `respond` returns. What it throws is as of `GRPCReply.later`.
    package static func serverStream<Request: Message, Response: Message>(
        _ respond: @escaping @Sendable (Request, GRPCContext, GRPCResponseWriter<Response>) async throws -> Void
    ) -> GRPCMethod {
        GRPCMethod(
            handler: .serverStream { bytes, context, stream in
                try await respond(try Request(decoding: bytes), context, GRPCResponseWriter(stream: stream))
            })
    }

    /// Many messages, one response.
    package static func clientStream<Request: Message, Response: Message>(
        _ respond: @escaping @Sendable (GRPCRequestReader<Request>, GRPCContext) async throws -> Response
    ) -> GRPCMethod {
        GRPCMethod(
            handler: .stream { context, stream in
                try await KeptMemory.reserve(KeptMemory.transferByteCount, ifCancelled: GRPCStatus.cancelled)
                let response = try await respond(GRPCRequestReader(stream: stream), context)
                try await GRPCResponseWriter(stream: stream).write(response)
            }, isUpload: true)
    }

    /// Many messages, many responses, in any order.
    package static func stream<Request: Message, Response: Message>(
        _ respond:
            @escaping @Sendable (GRPCRequestReader<Request>, GRPCContext, GRPCResponseWriter<Response>) async throws -> Void
    ) -> GRPCMethod {
        GRPCMethod(
            handler: .stream { context, stream in
                try await respond(GRPCRequestReader(stream: stream), context, GRPCResponseWriter(stream: stream))
            })
    }
}
