import HTTP1Server
package import MetadataState
package import NIOCore
import SharedOperations
import TextFormats

/// Writes a reply's XML document straight into the bytes that go out.
///
/// A page of 1,000 keys is some 400 KB in 16,000 pieces, so that nothing here makes a string or a node: names are static
/// strings, numbers and dates are written digit by digit, and text is copied whole when it holds nothing to escape.
package struct XMLWriter {
    package private(set) var buffer: ByteBuffer

    /// For a part that a document repeats.
    init() { buffer = ByteBuffer() }

    /// Starts the document: declaration and root element.
    /// - Parameter hasNamespace: S3's, which almost all of its documents have.
    package init(root: StaticString, hasNamespace: Bool = true, byteCountEstimate: Int = 512) {
        buffer = ByteBuffer()
        buffer.reserveCapacity(byteCountEstimate)
        raw("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<")
        raw(root)
        raw(hasNamespace ? " xmlns=\"http://s3.amazonaws.com/doc/2006-03-01/\">" : ">")
    }

    /// Ends the root element and hands out the document.
    /// Not `consuming`: a caller that still holds the writer would have the whole document copied for the last tag.
    package mutating func finish(root: StaticString) -> ByteBuffer {
        close(root)
        return buffer
    }

    package mutating func open(_ name: StaticString) { tag("<", name) }

    package mutating func close(_ name: StaticString) { tag("</", name) }

    private mutating func tag(_ start: StaticString, _ name: StaticString) {
        piece(byteCountMax: name.utf8CodeUnitCount + 3) { text in
            text.append(start)
            text.append(name)
            text.append(">")
        }
    }

    package mutating func element(_ name: StaticString, _ text: String) {
        open(name)
        self.text(text)
        close(name)
    }

    package mutating func element(_ name: StaticString, _ bytes: [UInt8]) {
        open(name)
        text(bytes)
        close(name)
    }

    package mutating func element(_ name: StaticString, _ number: some BinaryInteger) {
        open(name)
        self.number(UInt64(number))
        close(name)
    }

    package mutating func element(_ name: StaticString, _ flag: Bool) {
        open(name)
        raw(flag ? "true" : "false")
        close(name)
    }

    /// - Parameter milliseconds: UTC; written as `2026-11-24T05:44:10.000Z`.
    package mutating func element(_ name: StaticString, milliseconds: UInt64) {
        open(name)
        date(milliseconds: milliseconds)
        close(name)
    }

    // MARK: Pieces

    /// Markup, written as it stands.
    package mutating func raw(_ markup: StaticString) {
        buffer.writeText(byteCountMax: markup.utf8CodeUnitCount) { $0.append(markup) }
    }

    /// What another writer has written.
    mutating func append(_ elements: ByteBuffer) { buffer.writeImmutableBuffer(elements) }

    /// Markup with values that need no escapes. Many pieces written at once cost a fraction of as many calls.
    /// - Parameter byteCountMax: how much room there is. To write more is a bug, and traps.
    mutating func piece(byteCountMax: Int, write: (inout OutputSpan<UInt8>) -> Void) {
        buffer.writeText(byteCountMax: byteCountMax, write: write)
    }

    /// Character data, escaped.
    package mutating func text(_ text: String) {
        XMLEscape.write(text.utf8.span, to: &buffer)
    }

    /// Character data of valid UTF-8, escaped.
    package mutating func text(_ bytes: [UInt8]) {
        XMLEscape.write(bytes.span, to: &buffer)
    }

    /// A key as character data, or as S3's `encoding-type=url` writes it.
    package mutating func key(_ bytes: Span<UInt8>, encodesURL: Bool) {
        if encodesURL { URLEscape.write(bytes, to: &buffer) } else { XMLEscape.write(bytes, to: &buffer) }
    }

    package mutating func number(_ number: UInt64) {
        buffer.writeText(byteCountMax: 20) { $0.append(number) }
    }

    package mutating func date(milliseconds: UInt64) {
        buffer.writeText(byteCountMax: ISODate.byteCount) { ISODate.write(milliseconds: milliseconds, to: &$0) }
    }

    /// The tag without quotes, as GetObjectAttributes shows it.
    package mutating func element(_ name: StaticString, unquoted etag: EntityTag) {
        open(name)
        writeDigits(of: etag)
        close(name)
    }

    /// The tag in quotes, which are escaped as AWS does: `&quot;…&quot;`.
    package mutating func etag(_ etag: EntityTag) {
        raw("&quot;")
        writeDigits(of: etag)
        raw("&quot;")
    }

    private mutating func writeDigits(of etag: EntityTag) {
        buffer.writeText(byteCountMax: EntityTag.unquotedByteCountMax) { etag.writeUnquoted(to: &$0) }
    }
}
