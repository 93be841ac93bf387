import SnapshotLocations
import Testing

@Suite("Where snapshots go")
struct LocationTests {
    @Test(
        "Only a directory or a prefix gets a name",
        arguments: [
            ("-", "-"), ("a.snap", "a.snap"), ("S3://b/a%20 b", "s3://b/a%20 b"), (".", "./rustfs-19700102T000001Z.snap"),
            ("new/", "new/rustfs-19700102T000001Z.snap"), ("s3://b", "s3://b/rustfs-19700102T000001Z.snap"),
            ("s3://b/p/", "s3://b/p/rustfs-19700102T000001Z.snap"),
        ])
    func names(text: String, expected: String) throws {
        #expect(try SnapshotLocation(text).naming(atSeconds: 86_401, isDifferential: false).description == expected)
    }

    @Test("A mistyped URL is not taken for a file", arguments: ["", "s3://", "s3:/b/k", "s3://host:9000/b/k", "gs://b/k"])
    func mistakes(text: String) {
        #expect(throws: TransferError.self) { try SnapshotLocation(text) }
    }

    @Test("Parts grow so that 10,000 are enough")
    func parts() throws {
        let full: UInt64 = 80_000 << 20
        let cases: [(UInt64, Int)] = [(1, 8), (full, 8), (full + 1, 9), (full * 640, 5120)]
        for (total, mebibytes) in cases {
            let found = try UploadPart.byteCount(forFileOf: total, atLeast: 8 << 20) >> 20
            #expect(found == mebibytes)
        }
        #expect(throws: TransferError.self) { try UploadPart.byteCount(forFileOf: full * 640 + 1, atLeast: 1) }
    }
}
