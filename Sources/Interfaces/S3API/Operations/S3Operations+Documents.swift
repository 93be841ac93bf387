import Authorization
import HTTP1Server
import NIOCore
import NIOHTTP1
import SharedOperations
import TextFormats

// Documents of requests and replies. Small ones are read and written on the connection's event loop, large ones on a thread of the
// hashing pool: a page of a thousand long keys can be megabytes.
extension S3Operations {
    /// Documents that are expected to take as much are written on a thread. A page of a thousand ordinary keys takes less.
    private static var offloadedReplyByteCountMin: Int { 640 << 10 }

    /// A reply that is an XML document.
    func reply(
        to request: S3Request, root: StaticString, byteCountEstimate: Int,
        _ write: @escaping @Sendable (inout XMLWriter) -> Void
    ) async throws(S3Error) -> HTTPResponse {
        let makeDocument: @Sendable () -> ByteBuffer = {
            var document = XMLWriter(root: root, byteCountEstimate: byteCountEstimate)
            write(&document)
            return document.finish(root: root)
        }
        let document =
            byteCountEstimate < Self.offloadedReplyByteCountMin
            ? makeDocument() : try await objects.offloaded(on: request.eventLoop, makeDocument)
        return HTTPResponse(status: .ok, headers: .xml, body: .bytes(document))
    }

    /// Documents from this size on are read on a thread.
    private static var offloadedByteCountMin: Int { 16 << 10 }

    /// What `meaning` makes of the XML document in a request's body; `nil` when there is no body.
    ///
    /// It is called where the document is parsed: to look through the elements of a large one takes as long as to parse it.
    /// - Parameter root: the name that its root element must have; nil: any.
    /// - Throws: `MalformedXML` when it is none, another one, or larger than `byteCountMax`; what `meaning` throws.
    func document<Meaning: Sendable>(
        of request: S3Request, root: String?, byteCountMax: Int,
        _ meaning: @escaping @Sendable (XMLElement) throws(S3Error) -> Meaning
    ) async throws(S3Error) -> Meaning? {
        let bytes = try await request.body.collect(upTo: byteCountMax).bytes
        if bytes.readableBytes == 0 { return nil }
        let read: @Sendable () throws(S3Error) -> Meaning = { () throws(S3Error) in
            let document = try XMLDocument.parse(bytes)
            guard root == nil || document.name == root else { throw .malformedXML }
            return try meaning(document)
        }
        if bytes.readableBytes < Self.offloadedByteCountMin { return try read() }
        return try await objects.offloaded(on: request.eventLoop, read)
    }
}
