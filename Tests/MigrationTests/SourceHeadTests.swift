import MetadataState
import Migration
import NIOHTTP1
import Testing

@Suite("Objects of other servers")
struct SourceHeadTests {
    private func head(_ more: [String: String], suffix: String = "") throws -> SourceHead {
        let common = [
            ("content-length", "5"), ("last-modified", "Mon, 01 Jan 2024 00:00:00 GMT"),
            ("etag", "\"5d41402abc4b2a76b9719d911017c592\(suffix)\""),
        ]
        return try SourceHead(HTTPHeaders(common + more.map { ($0.key, $0.value) }))
    }

    @Test("Only plain objects and those with SSE-S3 have their MD5 as ETag")
    func digests() throws {
        let encryption = "x-amz-server-side-encryption"
        #expect(try head([:]).digest == .certain)
        #expect(try head([encryption: "AES256"]).digest == .certain)
        #expect(try head([encryption: "AES256", "server": "MinIO"]).digest == .likely)
        #expect(try head([encryption: "aws:kms"]).digest == .absent)
        #expect(try head([encryption: "aws:kms:dsse"]).digest == .absent)
        #expect(try head([encryption + "-customer-algorithm": "AES256"]).digest == .absent)
        #expect(try head([:], suffix: "x").digest == .absent)
    }

    @Test("A checksum counts only where it is clear what it is made of")
    func checksums() throws {
        let (name, type) = ("x-amz-checksum-crc32", "x-amz-checksum-type")
        #expect(try head([name: "NhCmhg=="]).checksum?.kind == .fullObject)
        #expect(try head([name: "NhCmhg==", type: "FULL_OBJECT"], suffix: "-2").checksum?.kind == .fullObject)
        #expect(try head([name: "NhCmhg==-2"], suffix: "-2").checksum?.kind == .composite)
        #expect(try head([name: "NhCmhg=="], suffix: "-2").checksum == nil)
        #expect(try head([name: "NhCmhg==-2"]).checksum == nil)
        #expect(try head([name: "NhCmhg==-3"], suffix: "-2").checksum == nil)
        #expect(try head([name: "AAAA"]).checksum == nil)
    }
}
