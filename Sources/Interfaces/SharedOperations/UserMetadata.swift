package import Authorization
import MetadataState

extension [MetadataField] {
    /// S3's limit on the names (without their prefix) and the values of user metadata together.
    private static var byteCountMax: Int { 2048 }

    /// - Throws: `MetadataTooLarge`.
    package func checkSize() throws(S3Error) {
        let byteCount = reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count }
        guard byteCount > Self.byteCountMax else { return }
        throw S3Error(
            "MetadataTooLarge", .badRequest, "Your metadata headers exceed the maximum allowed metadata size",
            details: [S3Error.Detail("Size", String(byteCount)), S3Error.Detail("MaxSizeAllowed", String(Self.byteCountMax))])
    }
}
