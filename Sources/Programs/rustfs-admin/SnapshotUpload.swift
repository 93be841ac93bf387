import AdminDocuments
import Backup
import NIOCore
import NIOHTTP1
import SnapshotLocations
import WebRequests

/// Sends a snapshot to one node, which starts to restore it when the last byte has arrived.
struct SnapshotUpload {
    let file: SnapshotInput
    let base: SnapshotInput?

    /// - Parameter seconds: for which the node may be silent.
    func send(to node: AdminClient, skipsLost: Bool, seconds: Int) async throws(AdminFailure) -> RestoreDocument {
        let baseByteCount = base?.opened.header.fileByteCount ?? 0
        let target = "/metadata/restores/upload?skip_lost=\(skipsLost)&base_bytes=\(baseByteCount)"
        var failure: (any Error)?
        do throws(AdminFailure) {
            let answer = try await node.ask(.POST, target, seconds: seconds, isRepeatable: false) {
                (_, request) async throws(WebFailure) in
                var request = request
                request.headers.append(("Content-Type", "application/octet-stream"))
                request.headers.append(("Content-Length", "\(file.opened.header.fileByteCount + baseByteCount)"))
                let exchange = try await request.begin()
                do {
                    try await file.copy { try await exchange.write(ByteBuffer(bytes: $0)) }
                    try await base?.copy { try await exchange.write(ByteBuffer(bytes: $0)) }
                } catch {
                    failure = error
                    // A node that refuses the upload says why.
                    if !(error is WebFailure) { exchange.expire() }
                }
                return try await request.answer(after: exchange.answer(), of: exchange)
            }
            return try AdminClient.decode(RestoreDocument.self, answer)
        } catch {
            guard let failure else { throw error }
            guard failure is WebFailure else { throw AdminFailure(ofTransfer: failure) }
            guard case .unknown = error else { throw error }
            throw .transferFailed("The upload broke off: \(failure). Nothing was changed.")
        }
    }

    /// Replaces the paths of the node's temporary copies with the names that the operator knows.
    func renaming(_ restore: RestoreDocument) -> RestoreDocument {
        var renamed = restore
        renamed.path = file.name
        renamed.error = restore.error?.replacing(restore.path + RestoreDocument.baseSuffix, with: base?.name ?? "")
            .replacing(restore.path, with: file.name)
        return renamed
    }
}
