import Authorization
import HTTP1Server
import NIOCore
import NIOHTTP1
import Synchronization

/// A form while it arrives: first its fields, then its file, as a request's body. Used by one task at a time.
final class FormBody: HTTPBodyStream {
    private struct State {
        var reader: FormReader
        /// Of a form that has arrived before.
        var collected: ByteBuffer?
        var failure: S3Error?
    }

    private let source: (any HTTPBodyStream)?
    private let state: Mutex<State>

    /// - Throws: `MalformedPOSTRequest` if the content type names no boundary.
    init(of request: HTTPRequest) throws(S3Error) {
        let reader = try FormReader(contentType: request.headers.first(name: "content-type") ?? "")
        switch request.body {
        case .collected(let bytes):
            source = nil
            state = Mutex(State(reader: reader, collected: bytes))
        case .streamed(let source):
            self.source = source
            state = Mutex(State(reader: reader))
        }
    }

    /// Why `next` has failed: an `HTTPBodyError` cannot say what is wrong with a form.
    var failure: S3Error? { state.withLock { $0.failure } }

    /// Reads as far as the file.
    ///
    /// - Throws: `MalformedPOSTRequest`, `MaxPostPreDataLengthExceededError`, `IncorrectNumberOfFilesInPostRequest`.
    func fields() async throws(S3Error) -> FormFields {
        var fields = FormFields()
        while let event = try await nextEvent() {
            switch event {
            case .field(let name, let value): fields.add(name, value)
            case .file(let name):
                try fields.expand(filename: name)
                return fields
            case .content: preconditionFailure("a file begins before its content")
            }
        }
        throw .formWithoutFile
    }

    /// The next bytes of the file; `nil` when the request's body has ended, too.
    func next() async throws(HTTPBodyError) -> ByteBuffer? {
        do throws(S3Error) {
            while let event = try await nextEvent() {
                if case .content(let bytes) = event { return bytes }
            }
            return nil
        } catch {
            state.withLock { $0.failure = error }
            throw .malformed
        }
    }

    func reserve(_ byteCount: Int) async throws(HTTPBodyError) { try await source?.reserve(byteCount) }

    private func nextEvent() async throws(S3Error) -> FormReader.Event? {
        while true {
            if let event = try state.withLock({ state throws(S3Error) in try state.reader.next() }) { return event }
            guard let bytes = try await pull() else { break }
            state.withLock { $0.reader.feed(bytes) }
        }
        try state.withLock { state throws(S3Error) in try state.reader.finish() }
        return nil
    }

    private func pull() async throws(S3Error) -> ByteBuffer? {
        guard let source else { return state.withLock { $0.collected.take() } }
        do throws(HTTPBodyError) { return try await source.next() } catch { throw S3Error(error) }
    }
}
