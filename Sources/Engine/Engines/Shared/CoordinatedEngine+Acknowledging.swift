import KeyValueStore
package import MetadataState

extension CoordinatedEngine {
    /// Takes several entries if the descriptions are long. One page of the queue always fits into one.
    /// - Returns: the number of bodies removed.
    package func acknowledge(_ request: AcknowledgeReleased) async throws(EngineError) -> UInt64 {
        var (rest, removed) = (request, UInt64(0))
        while rest.ids.count > OperationCost.pieceByteCount / VersionBody.externalByteCountMax {
            let ids = rest.ids
            let count = try await scan(.linearizable) { reader throws(MetadataReadError) in
                try reader.metadata.pieceCount(ofReleased: ids, in: request.bucket.name)
            }
            if count == ids.count { break }
            var piece = request
            (piece.ids, rest.ids) = (Array(ids[..<count]), Array(ids[count...]))
            // Only the last piece records the request id, so that a retry finishes the work.
            piece.bucket.cause?.request = nil
            removed += try await write(piece)
        }
        return try await removed + write(rest)
    }
}

extension MetadataReader {
    /// How many of these bodies one entry should acknowledge.
    fileprivate func pieceCount(ofReleased ids: [UInt64], in name: String) throws(MetadataReadError) -> Int {
        guard let owner = try bucket(named: name)?.owner else { return ids.count }
        let queue = KeySchema.releaseQueue(of: name, owner.canonicalID)
        var byteCount = 0
        for (count, id) in ids.enumerated() {
            if byteCount >= OperationCost.pieceByteCount { return count }
            let size: Int? = try record(KeySchema.released(id, in: queue), in: KeySchema.system) { $0.byteCount }
            byteCount += size ?? 0
        }
        return ids.count
    }
}
