package import Authorization
package import NIOCore
import TextFormats

/// Takes a form apart while it arrives (`multipart/form-data`, RFC 7578).
///
/// ```
/// --boundary\r\n                                                   a delimiter, which begins with the line end before it
/// Content-Disposition: form-data; name="key"\r\n
/// \r\n
/// photos/${filename}\r\n
/// --boundary\r\n
/// Content-Disposition: form-data; name="file"; filename="cat.jpg"\r\n
/// Content-Type: image/jpeg\r\n
/// \r\n
/// …bytes…\r\n
/// --boundary--\r\n                                                 the last one
/// ```
///
/// A value without I/O: bytes go in by `feed`, events come out by `next`. The file is passed on as slices of what was fed, and
/// all before it is bounded, so that memory does not grow with a hostile form. Each byte is looked at a bounded number of times,
/// however a boundary and its beginnings are spread over the reads.
package struct FormReader: Sendable {
    package enum Event: Sendable, Equatable {
        case field(name: String, value: String)
        /// The file begins, the last part that counts. Its name is as sent, and empty if there is none.
        case file(name: String)
        /// Of the file; never empty.
        case content(ByteBuffer)
    }

    /// S3's limit on the fields with all that is around them. As much may follow the file.
    package static let byteCountMax = 20 << 10
    /// RFC 2046, section 5.1.1.
    private static let boundaryByteCountMax = 70

    private enum State {
        /// Whatever stands before the first delimiter.
        case preamble
        case delimiterEnd
        case header
        case field(name: String)
        case file
        /// The file's delimiter was whole, or there was a last one before any file.
        case ended
    }

    /// A carriage return stands only at its beginning.
    private let delimiter: [UInt8]
    private var state = State.preamble
    private var buffer = ByteBuffer()
    /// Bytes of the delimiter that the last reads ended with. As if there were a line end before the form.
    private var matchedByteCount = 2
    /// Of the line or the field that is being read.
    private var text: [UInt8] = []
    private var disposition: ParameterizedValue?
    private var hasFile = false
    /// Fed since the start, or since the end of the file.
    private var fedByteCount = 0

    /// - Throws: `MalformedPOSTRequest` for a content type without a boundary that could be one.
    package init(contentType: String) throws(S3Error) {
        guard let boundary = ParameterizedValue(contentType.utf8)?["boundary"],
            (1...Self.boundaryByteCountMax).contains(boundary.utf8.count),
            boundary.utf8.allSatisfy({ (0x20...0x7E).contains($0) })
        else { throw .formMalformed }
        delimiter = Array("\r\n--\(boundary)".utf8)
    }

    /// - Precondition: `next` has returned `nil` for what was fed before.
    package mutating func feed(_ bytes: ByteBuffer) {
        precondition(buffer.readableBytes == 0, "what is fed is read before the next bytes come")
        buffer = bytes
        fedByteCount += bytes.readableBytes
    }

    /// - Returns: `nil` when more bytes are needed, or when all has been said (`finish` tells which).
    /// - Throws: `MalformedPOSTRequest`, `MaxPostPreDataLengthExceededError`.
    package mutating func next() throws(S3Error) -> Event? {
        while true {
            switch state {
            case .preamble, .field, .file:
                let piece = nextPiece()
                try checkLength()
                guard let piece else { return nil }
                if let event = try take(piece) { return event }
            case .delimiterEnd:
                guard let byte = buffer.readInteger(as: UInt8.self) else { return nil }
                try checkLength()
                text.append(byte)
                if try isDelimiterWhole() { text = [] }
            case .header:
                let line = nextLine()
                try checkLength()
                guard let line else { return nil }
                if let event = try takeHeader(line) { return event }
            case .ended:
                buffer.moveReaderIndex(forwardBy: buffer.readableBytes)
                try checkLength()
                return nil
            }
        }
    }

    /// All of the form has been fed.
    /// - Throws: `MalformedPOSTRequest` if it breaks off.
    package func finish() throws(S3Error) {
        guard case .ended = state else { throw .formMalformed }
    }

    /// After every step, so that it does not matter how the form is cut into reads.
    private func checkLength() throws(S3Error) {
        if case .file = state { return }
        guard fedByteCount - buffer.readableBytes > Self.byteCountMax else { return }
        throw hasFile ? .formMalformed : .formFieldsTooLarge
    }

    // MARK: Contents

    private enum Piece {
        case content(ByteBuffer)
        case delimiter
    }

    /// The next bytes that are certain to be content, or the delimiter that ends them; `nil`: more are needed to tell.
    private mutating func nextPiece() -> Piece? {
        while true {
            if matchedByteCount == delimiter.count {
                matchedByteCount = 0
                return .delimiter
            }
            guard let byte = buffer.readableBytesView.first else { return nil }
            if matchedByteCount == 0 {
                let content = readContent()
                if content.readableBytes > 0 { return .content(content) }
            } else if byte == delimiter[matchedByteCount] {
                buffer.moveReaderIndex(forwardBy: 1)
                matchedByteCount += 1
            } else {
                // No delimiter after all.
                let content = ByteBuffer(bytes: delimiter.prefix(matchedByteCount))
                matchedByteCount = 0
                return .content(content)
            }
        }
    }

    /// Reads as far as the next delimiter, and beyond what is there of that.
    private mutating func readContent() -> ByteBuffer {
        let found = findDelimiter()
        let content = buffer.readSlice(length: found.place)
        buffer.moveReaderIndex(forwardBy: found.byteCount)
        matchedByteCount = found.byteCount
        return content ?? ByteBuffer()
    }

    /// Where the next delimiter begins, and how much of it is there. One at the end may prove to be none.
    private func findDelimiter() -> (place: Int, byteCount: Int) {
        let bytes = buffer.readableBytesUInt8Span
        var place = 0
        while place < bytes.count {
            guard bytes[place] == UInt8(ascii: "\r") else {
                place += 1
                continue
            }
            let start = place
            // None begins within another's beginning, so that nothing is looked at again.
            repeat {
                place += 1
            } while place < bytes.count && place - start < delimiter.count
                && bytes[place] == delimiter[place - start]
            if place == bytes.count || place - start == delimiter.count { return (start, place - start) }
        }
        return (bytes.count, 0)
    }

    private mutating func take(_ piece: Piece) throws(S3Error) -> Event? {
        switch (piece, state) {
        case (.content(let bytes), .file): return .content(bytes)
        case (.content(let bytes), .field): text.append(contentsOf: bytes.readableBytesView)
        case (.content, _): break
        case (.delimiter, .field(let name)):
            guard let value = String(validating: text, as: UTF8.self) else { throw .formMalformed }
            text = []
            state = .delimiterEnd
            return .field(name: name, value: value)
        case (.delimiter, _):
            if hasFile { fedByteCount = buffer.readableBytes }
            state = .delimiterEnd
        }
        return nil
    }

    // MARK: Lines

    /// Whether the text ends a delimiter: `--` or the end of its line. Then the state is the next one.
    private mutating func isDelimiterWhole() throws(S3Error) -> Bool {
        if text.elementsEqual("--".utf8) {
            state = .ended
            return true
        }
        guard text.last == UInt8(ascii: "\n") else { return false }
        // A boundary is chosen so that no content has it. So this is neither a delimiter nor content.
        guard text.dropLast().last == UInt8(ascii: "\r"),
            text.dropLast(2).allSatisfy({ $0 == UInt8(ascii: " ") || $0 == UInt8(ascii: "\t") })
        else { throw .formMalformed }
        state = hasFile ? .ended : .header
        return true
    }

    /// The next line without its line feed; `nil` when it has not come wholly.
    private mutating func nextLine() -> ArraySlice<UInt8>? {
        let bytes = buffer.readableBytesView
        let end = bytes.firstIndex(of: UInt8(ascii: "\n"))
        let line = bytes[..<(end.map { $0 + 1 } ?? bytes.endIndex)]
        text.append(contentsOf: line)
        buffer.moveReaderIndex(forwardBy: line.count)
        if end == nil { return nil }
        defer { text = [] }
        return text.dropLast()
    }

    /// Of a part's headers only its disposition means something to S3.
    private mutating func takeHeader(_ line: ArraySlice<UInt8>) throws(S3Error) -> Event? {
        guard line.last == UInt8(ascii: "\r") else { throw .formMalformed }
        let line = line.dropLast()
        guard line.isEmpty else {
            guard let colon = line.firstIndex(of: UInt8(ascii: ":")) else { throw .formMalformed }
            guard ASCIICase.equal(String(decoding: line[..<colon], as: UTF8.self), "content-disposition") else { return nil }
            guard disposition == nil, let value = ParameterizedValue(line[(colon + 1)...]) else { throw .formMalformed }
            disposition = value
            return nil
        }
        guard let disposition, disposition.value == "form-data", let name = disposition["name"] else { throw .formMalformed }
        self.disposition = nil
        guard ASCIICase.equal(name, "file") else {
            state = .field(name: name)
            return nil
        }
        hasFile = true
        state = .file
        return .file(name: disposition["filename"] ?? "")
    }
}
