import HTTP1Server
import NIOCore
import NIOHTTP1
import S3API

/// All that a client sees of a response, without the request's id.
func seen(_ response: HTTPResponse) -> [String] {
    let id = response.headers.first(name: "x-amz-request-id") ?? "none"
    var lines = response.headers.map { "\($0.name.lowercased()): \($0.value)" }.sorted()
    switch response.body {
    case .none: lines.append("no body")
    case .omitted(let byteCount): lines.append("\(byteCount) bytes left out")
    case .bytes(let bytes): lines.append(String(buffer: bytes))
    case .streamed, .chunked: lines.append("streamed")
    }
    return ["\(response.status.code)", "\(response.closesConnection)"] + lines.map { $0.replacing(id, with: "ID") }
}

extension HTTPReply {
    /// The response, however it is made.
    var response: HTTPResponse {
        get async {
            switch self {
            case .now(let response): return response
            case .later(_, let produce): return await produce()
            case .promised(_, let promise):
                let make = await withCheckedContinuation { continuation in
                    promise(HTTPReplyPromise { continuation.resume(returning: $0) })
                }
                return await make().response
            }
        }
    }
}

extension S3Service {
    func respond(to request: HTTPRequest) async -> HTTPResponse { await reply(to: request).response }
}
