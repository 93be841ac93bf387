import AdminDocuments
import BodyIdentity
import Engines
import Foundation
import MetadataState
import NIOCore

/// Sends a request to a node, and returns the body of its answer. It throws an `ExtractionRefusal` if the node refuses this one
/// request. Any other error ends the extraction.
package typealias NodeCall = @Sendable (NodeRequest) async throws -> [UInt8]

struct NodeClient: Sendable {
    let call: NodeCall

    func ask<Reply: Decodable>(_ step: NodeStep, content: (any ObjectBodyReader, UInt64)? = nil) async throws -> Reply {
        try AdminJSON.decode(Reply.self, try await call(NodeRequest(step, content: content)))
    }

    /// Only the nodes have the keys of the outside stores.
    func read(_ copy: OutsideCopy, _ body: StoredBody, range: Range<UInt64>) async throws -> [UInt8] {
        let request = OutsideRequest(
            copy: Data(copy.encode()), length: body.length, offset: range.lowerBound, byteCount: range.count)
        let answer = try await call(NodeRequest(.readOutside(request)))
        let bytes = try ByteBuffer(bytes: answer).checked()
        guard bytes.readableBytes == range.count else { throw MalformedExtraction("the node has sent another range") }
        return Array(buffer: bytes)
    }
}
