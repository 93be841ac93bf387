/// The keys of docs/formats/part-lists.md.
extension KeySchema {
    package static let partListPrefix = Array("part-list/".utf8)
    package static let partTaskPrefix = Array("part-task/".utf8)
    /// In `manifests`, the content of part lists comes before this key, because no bucket has the number 0.
    package static let firstManifest = lowerBound(BucketID(1), prefix: [])

    package static func partList(_ id: UploadID) -> [UInt8] { partListPrefix + part(id, 0) }
    package static func partTask(_ id: PartTask.ID) -> [UInt8] { partTaskPrefix + part(id.subject, UInt16(id.kind.rawValue)) }

    static func manifest(ofList id: UploadID) -> [UInt8] { lowerBound(BucketID(0), prefix: []) + part(id, 0) }
    static func descriptions(ofList id: UploadID) -> [UInt8] { lowerBound(BucketID(0), prefix: []) + part(id, 1) }

    /// The id in any of these keys.
    static func listID(in key: [UInt8]) -> UploadID? {
        let end = Array(key.suffix(positionByteCount + 2))
        return unsafe part(in: end.span.bytes)?.upload
    }
}
