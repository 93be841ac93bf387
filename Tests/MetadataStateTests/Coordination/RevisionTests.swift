import MetadataState
import NIOCore
import Testing

@Suite struct RevisionTests {
    private let put = Sample.put("b", "k")

    @Test("Every kind of write compares the revision, and a refusal has the current one")
    func conditions() throws {
        let (bucket, key, other, owner) = (Sample.bucket, Sample.key("k"), Sample.key("other"), Sample.owner)
        let writes: [(WriteConditions, MultipartUploadReference) -> MetadataChange] = [
            { conditions, _ in Sample.put("b", "k", conditions: conditions) },
            { conditions, _ in Sample.delete("b", "k", conditions: conditions) },
            { conditions, _ in Sample.delete("b", "k", .null, conditions: conditions) },
            { conditions, _ in CheckObject(bucket: bucket, key: key, conditions: conditions).change },
            { conditions, upload in Sample.complete(upload, [1], conditions: conditions) },
            { conditions, _ in
                RenameObject(bucket: bucket, source: key, destination: other, owner: owner, sourceConditions: conditions).change
            },
            { conditions, _ in
                RenameObject(bucket: bucket, source: other, destination: key, owner: owner, conditions: conditions).change
            },
            { conditions, _ in
                UpdateObjectMetadata(
                    bucket: bucket, key: key, expectedETag: EntityTag(high: 1, low: 2), attributes: StoredAttributes(),
                    keepsTags: true, conditions: conditions
                ).change
            },
        ]
        for write in writes {
            var harness = try ApplyHarness(coordinating: .unversioned, then: Sample.put("b", "other"), put)
            let upload = try harness.begin()
            try harness.make(Sample.part(upload, 1, Sample.inline("x")))
            let revision = try harness.newest().revision
            for wrong in [WriteConditions(ifRevision: 0), .init(ifRevision: revision - 1), .init(ifNoneMatch: [.any])] {
                let error = try harness.error(write(wrong, upload))
                #expect(error?.code == .preconditionFailed && error?.revision == revision)
            }
            let change = write(WriteConditions(ifRevision: revision), upload)
            try harness.make(change)
        }
    }

    @Test("A deleted object has revision 0, and a version that comes back gets a new one")
    func deleted() throws {
        var harness = try ApplyHarness(coordinating: .enabled, then: put)
        let marker = try #require(try harness.make(Sample.delete("b", "k")).deleteResult)
        #expect(try harness.error(Sample.put("b", "k", conditions: .init(ifRevision: marker.revision)))?.revision == 0)
        try harness.write(CheckObject(bucket: Sample.bucket, key: Sample.key("k"), conditions: .init(ifRevision: 0)))
        try harness.make(Sample.delete("b", "k", marker.versionID))
        #expect(try harness.object().info.revision > marker.revision)
    }

    @Test("Revisions follow the clock, ascend when it goes back, and stay below 2^53")
    func clock() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let now: UInt64 = 1_800_000_000_000
        #expect(try harness.make(put, timestamp: now).putResult?.revision == now * 1000)
        try harness.reload()
        #expect(try harness.make(put, timestamp: 0).putResult?.revision == now * 1000 + 1)
        try harness.make(put, timestamp: .max)
        #expect(try harness.newest().revision < 1 << 53)
    }

    @Test("A version from an earlier release has the same revision everywhere, also after its key is rewrapped")
    func legacy() throws {
        let body = VersionBody.inline(ByteBuffer(repeating: 1, count: 30))
        var harness = try ApplyHarness(.unversioned, then: Sample.put("k", body: body, protection: Sample.encrypted))
        harness.coordinates = true
        let revision = try harness.object().info.revision
        #expect((1...CoordinationState.revisionFloor).contains(revision))
        #expect(try harness.list(.stamps).stamps.map(\.revision) == [revision])
        #expect(try harness.error(Sample.put("b", "k", conditions: .init(ifRevision: 0)))?.revision == revision)
        try harness.write(
            RewrapKey(
                bucket: Sample.bucket, key: Sample.key("k"), isUpload: false, position: CommitPosition(index: 0, offset: 0),
                expected: Sample.encryption.key, new: WrappedKey(provider: .keyring, name: "new", ciphertext: [8])))
        try harness.expectConsistent()
        try harness.make(Sample.put("b", "k", conditions: .init(ifRevision: revision)))
    }
}
