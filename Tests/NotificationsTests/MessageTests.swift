import Foundation
import MetadataState
import Notifications
import S3API
import Testing

@Suite("What targets are told")
struct MessageTests {
    @Test("An event has the form of S3", arguments: [(false, "000000000000001F"), (true, "00060000000000AB")])
    func record(isUpgraded: Bool, number: String) throws {
        let change = ListedChange(
            position: CommitPosition(index: 0x1F, offset: 2),
            record: ChangeRecord(
                .objectCreated, timestamp: 1_795_499_050_007, precedingByteCount: 0,
                cause: ChangeCause(actor: "AIDA", means: .copy), bucket: "b", bucketID: BucketID(1), key: Array("a b/ü".utf8),
                versionID: .version(CommitPosition(index: 0x1F, offset: 2)), size: 5,
                etag: EntityTag(high: 1, low: 2, partCount: 3), revision: 0x6_0000_0000_00AB, isSequencedByRevision: isUpgraded)
        )
        let event = try #require(ObjectEvent(change.record))
        let message = EventMessage([.init(change, event, rule: "r", owner: "owner", region: "here")])
        let expected = """
            {"Records":[{"awsRegion":"here","eventName":"ObjectCreated:Copy","eventSource":"aws:s3",\
            "eventTime":"2026-11-24T05:44:10.007Z","eventVersion":"2.1",\
            "requestParameters":{"sourceIPAddress":""},"responseElements":{"x-amz-id-2":"","x-amz-request-id":""},\
            "s3":{"bucket":{"arn":"arn:aws:s3:::b","name":"b","ownerIdentity":{"principalId":"owner"}},"configurationId":"r",\
            "object":{"eTag":"00000000000000010000000000000002-3","key":"a+b/%C3%BC","sequencer":"\(number)00000002",\
            "size":5,"versionId":"AAAAAAAAAB8AAAAC"},"s3SchemaVersion":"1.0"},"userIdentity":{"principalId":"AIDA"}}]}
            """
        #expect(String(decoding: message.bytes, as: UTF8.self) == expected)
    }

    @Test("A signature is that of time and message")
    func signature() {
        // printf '1790000000.{}' | openssl dgst -sha256 -hmac secret
        let expected = "t=1790000000,v1=d0cadd434460d4af55e7ab90d79c1802591d7001a77c9e06471d0e3ec8cc85ae"
        #expect(Webhook.signature(of: Array("{}".utf8), secret: "secret", secondsSince1970: 1_790_000_000) == expected)
    }
}
