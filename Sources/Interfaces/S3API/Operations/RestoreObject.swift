import Authorization
import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

// Objects of every class can be read at once, so an archived object always counts as restored, and nothing is stored about it.

private func isArchive(_ storageClass: String?) -> Bool { storageClass == "GLACIER" || storageClass == "DEEP_ARCHIVE" }

extension S3Operations {
    /// RestoreObject. Its `200` is what AWS answers for an object that is already restored.
    func restoreObject(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let isQuery = try await document(of: request, root: "RestoreRequest", byteCountMax: 64 << 10) {
            document throws(S3Error) -> Bool in
            document.value("Type") == "SELECT" || document.child("OutputLocation")?.child("S3") != nil
        }
        if isQuery == true { throw .notImplemented(operation: "RestoreObject with SELECT or an OutputLocation") }
        let info = try await objects.objectInfo(request.facts)
        guard isArchive(info.attributes.storageClass) else {
            throw S3Error(
                "InvalidObjectState", .forbidden, "Only objects of the classes GLACIER and DEEP_ARCHIVE can be restored.")
        }
        var headers = HTTPResponseHeaders()
        headers.addVersion(info.versionID, info.bucketVersioning)
        return HTTPResponse(status: .ok, headers: headers)
    }
}

extension HTTPResponseHeaders {
    @inline(never)
    mutating func add(storageClass: String) {
        add(name: "x-amz-storage-class", value: storageClass)
        guard isArchive(storageClass) else { return }
        // Clients expect a date. This one still fits into 64 bits of nanoseconds.
        add(name: "x-amz-restore", value: #"ongoing-request="false", expiry-date="Wed, 01 Jan 2200 00:00:00 GMT""#)
    }
}
