package import Engines
package import MetadataState

extension ObjectEngine {
    /// Makes a write on behalf of a request, and turns a failure into that request's error.
    @discardableResult
    package func write<Change: WriteRequest>(
        _ change: Change, consistency: WriteConsistency = .strong, for request: ClientRequest
    ) async throws(S3Error) -> Change.Reply {
        do throws(EngineError) { return try await write(change, consistency: consistency) } catch {
            throw S3Error(error, for: request)
        }
    }

    /// Waits until this node has every write that the cluster has acknowledged.
    package func awaitNewest() async throws(S3Error) {
        do throws(EngineError) { _ = try await awaitRead(.linearizable) } catch { throw S3Error(error) }
    }
}
