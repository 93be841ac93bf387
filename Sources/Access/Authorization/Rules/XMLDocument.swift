package import NIOCore
package import TextFormats

/// Documents of requests.
package enum XMLDocument {
    /// - Throws: `MalformedXML` for all that `XMLReader` refuses.
    package static func parse(_ buffer: ByteBuffer) throws(S3Error) -> XMLElement {
        do throws(XMLRefusal) { return try XMLReader.read(Array(buffer.readableBytesView)) } catch { throw .malformedXML }
    }
}
