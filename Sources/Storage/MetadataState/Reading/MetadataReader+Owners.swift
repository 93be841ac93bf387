package import BodyIdentity
import KeyValueStore

extension MetadataReader {
    /// The `bucket/key` of the version that needs a body, if the body's reference names one.
    package func objectName(needing body: BodyID) throws(MetadataReadError) -> String? {
        guard case .version(let key)? = try owners(of: [body])[body], let id = unsafe KeySchema.bucketID(in: key.span.bytes),
            let name = unsafe KeySchema.objectKey(in: key.span.bytes)
        else { return nil }
        var buckets = try cursor(in: KeySchema.buckets, from: [], to: [0xFF])
        while buckets.isValid {
            if try buckets.decodeValue(BucketRecord.decode).id == id {
                return String(decoding: buckets.copiedKey + [UInt8(ascii: "/")] + name, as: UTF8.self)
            }
            try buckets.step()
        }
        return nil
    }
}
