import S3Requests
import TextFormats

/// A multipart upload. One part is sent while the next is filled.
struct ObjectOutput: SnapshotOutput {
    private let file: S3File
    private let name: String
    private let upload: S3File.Upload
    private var partByteCount: Int
    private var filling: UploadPart?
    /// The two parts take turns, because malloc keeps large freed blocks for each thread.
    private var other: UploadPart?
    private var sending: Task<String, any Error>?
    private var tags: [String] = []
    /// The server may still be joining the parts, or may do so when it is asked again.
    private var keepsUpload = false
    private(set) var warning: String?

    init(_ file: S3File, name: String, partByteCount: Int) async throws {
        (self.file, self.name, self.partByteCount) = (file, name, partByteCount)
        do { upload = try await file.beginUpload() } catch { throw Self.failure(error, file, name) }
    }

    var uploadMark: String? { upload.mark }

    mutating func expect(_ byteCount: UInt64) throws {
        partByteCount = try UploadPart.byteCount(forFileOf: byteCount, atLeast: partByteCount)
    }

    mutating func write(_ bytes: [UInt8]) async throws {
        var rest = bytes[...]
        while !rest.isEmpty {
            var part = try filling.take() ?? UploadPart(capacity: partByteCount)
            // R2 requires parts of exactly the same size.
            let piece = rest.prefix(partByteCount - part.byteCount)
            try part.append(Array(piece))
            rest = rest.dropFirst(piece.count)
            if part.byteCount == partByteCount { try await send(part) } else { filling = part }
        }
    }

    mutating func finish() async throws {
        if let part = filling.take(), part.byteCount > 0 { try await send(part) }
        try await awaitPart()
        do {
            if try await file.complete(upload, tags: tags) { return }
            warning =
                "the server does not take If-None-Match and the keys may not read \(name), so an earlier object of that name "
                + "would have been replaced. Allow them s3:GetObject and s3:ListBucket."
        } catch let error as S3File.UnknownOutcome {
            keepsUpload = !Task.isCancelled
            let rest = keepsUpload ? " If not, its parts may remain in the multipart upload \(upload.id.printable)." : ""
            throw TransferError(
                .mayBeStored, "It is unknown whether \(name) was stored: \(error). If it was, it is whole.\(rest)")
        } catch { throw Self.failure(error, file, name) }
    }

    func abandon() async throws {
        if keepsUpload { return }
        sending?.cancel()
        _ = await sending?.result
        do { try await file.abort(upload) } catch {
            throw TransferError(.unwritable, "the multipart upload \(upload.id) of \(name) remains: \(file.explain(error))")
        }
    }

    private mutating func send(_ part: UploadPart) async throws {
        try await awaitPart()
        filling = other.take()
        filling?.clear()
        other = part
        let (number, md5, content) = (tags.count + 1, part.md5, part.content)
        sending = Task { [file, upload] in try await file.send(part: number, of: upload, md5: md5, content: content) }
    }

    private mutating func awaitPart() async throws {
        guard let task = sending.take() else { return }
        let result = await withTaskCancellationHandler {
            await task.result
        } onCancel: {
            task.cancel()
        }
        do { tags.append(try result.get()) } catch { throw Self.failure(error, file, name) }
    }

    private static func failure(_ error: any Error, _ file: S3File, _ name: String) -> TransferError {
        TransferError(.unwritable, "\(name) cannot be written: \(file.advise(on: error))")
    }
}
