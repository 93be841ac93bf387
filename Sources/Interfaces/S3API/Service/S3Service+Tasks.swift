import Authorization
import Fairness
import HTTP1Server
import SharedOperations

/// The steps of requests that run in a task.
extension S3Service {
    /// Whether all of an operation is one costly step. The others are cheap, or take a turn for each piece of their bodies.
    func takesTurn(_ operation: S3Operation) -> Bool {
        switch operation {
        case .getObject, .headObject, .putObject, .deleteObject, .uploadPart, .copyObject, .uploadPartCopy: false
        default: configuration.turns != nil
        }
    }

    /// Deciding may have to load and compile the bucket's documents.
    func rightInTurn(of request: S3Request) async throws(S3Error) -> BucketRight {
        let turn =
            takesTurn(request.operation)
            ? await operations.objects.line(of: request.identity, bucket: request.facts.bucket)?.take() : nil
        defer { turn?.end() }
        return try await operations.access.right(of: request.facts)
    }

    func perform(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        guard takesTurn(request.operation) else { return try await performAndRetry(request) }
        // Retries keep the turn. At the end of the line, their decisions would be outdated again.
        return try await operations.objects.inTurn(of: request.identity, bucket: request.facts.bucket) {
            () async throws(S3Error) -> HTTPResponse in
            try await performAndRetry(request)
        }
    }

    private func performAndRetry(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        do throws(S3Error) { return try await operations.perform(request) } catch {
            return try await retry(request, after: error)
        }
    }

    /// Decides once more who may do it, if that was decided by documents that the bucket does not have any more.
    /// A tool such as Terraform changes many policies at once, so one more decision may not be enough.
    func retry(_ request: S3Request, after error: S3Error, countLeft: Int = 16) async throws(S3Error) -> HTTPResponse {
        // Of a body that was read from the client there is nothing left.
        guard error == .accessChanged, countLeft > 0, case .collected = request.body else {
            throw operations.access.disclosing(error, to: request.facts)
        }
        var request = request
        request.facts.admit(try await operations.access.right(of: request.facts))
        do throws(S3Error) { return try await operations.perform(request) } catch {
            return try await retry(request, after: error, countLeft: countLeft - 1)
        }
    }
}
