import KeyValueStore
import MetadataState

extension ExportedState {
    /// Refuses a backup whose own upload is part of the state. Addresses and names cannot tell, since a gateway may change both. Blocks.
    ///
    /// - Throws: `.badPath`, `.state`, `.store`.
    func refuseUpload(marked mark: String) throws(BackupError) {
        let cursor = try BackupError.store { () throws(KeyValueStoreError) in
            let cursor = try snapshot.makeCursor(in: KeySchema.uploads, from: [], to: nil, tier: .all)
            try cursor.seekToFirst()
            return cursor
        }
        while cursor.isValid {
            let decoded: Result<UploadRecord, RecordDamage> = cursor.withValue { value in
                Result { () throws(RecordDamage) in try UploadRecord.decode(value) }
            }
            let upload = try decoded.mapError { BackupError.state(.damaged($0)) }.get()
            if upload.attributes.userMetadata.contains(where: { $0.value == mark }) {
                throw .badPath(
                    path: "a bucket of the cluster that it backs up", reason: "it would be lost with it. Use another S3 server")
            }
            try BackupError.store { () throws(KeyValueStoreError) in try cursor.next() }
        }
    }
}
