import IAM
import Testing

@Suite struct RoomTests {
    @Test(
        "Without any room, rights can still be taken away",
        arguments: [IAMRoom(byteCount: 200, byteCountMax: 100), IAMRoom(isStoreFull: true)])
    func full(room: IAMRoom) throws {
        let world = World()
        world.texts = ["all": World.allow("s3:*"), "none": World.policy("{'Effect':'Deny','Action':'*','Resource':'*'}")]
        try world.run(
            """
            CreateUser UserName=ann
            CreateAccessKey UserName=ann AccessKeyId=AKIAANNANNANNANNANNA SecretAccessKey=a-long-secret
            PutUserPolicy UserName=ann PolicyName=all PolicyDocument=$all
            """)
        world.room = room
        try world.run(
            """
            CreateUser UserName=bob -> LimitExceeded
            CreateAccessKey UserName=ann -> LimitExceeded
            PutUserPolicy UserName=ann PolicyName=more PolicyDocument=$all -> LimitExceeded
            UpdateAccessKey UserName=ann AccessKeyId=AKIAANNANNANNANNANNA Status=Inactive Description=long -> LimitExceeded
            UpdateAccessKey UserName=ann AccessKeyId=AKIAANNANNANNANNANNA Status=Inactive
            PutUserPolicy UserName=ann PolicyName=rustfs-admin.disabled PolicyDocument=$none
            PutUserPolicy UserName=ann PolicyName=AWSRevokeOlderSessions PolicyDocument=$none
            DeleteAccessKey UserName=ann AccessKeyId=AKIAANNANNANNANNANNA
            DeleteUser UserName=ann -> DeleteConflict
            DeleteUserPolicy UserName=ann PolicyName=all
            DeleteUser UserName=ann
            """)
    }

    @Test("An account above its limit can still maintain the users that it has")
    func aboveLimit() throws {
        let world = World()
        try world.run("CreateUser UserName=ann")
        world.room = IAMRoom(byteCount: 150, byteCountMax: 100)
        try world.run(
            """
            CreateGroup GroupName=staff -> LimitExceeded
            CreateAccessKey UserName=ann
            AttachUserPolicy UserName=ann PolicyArn=ready:readonly
            GetAccountSummary -> SummaryMap.StoredBytes=150 SummaryMap.StoredBytesQuota=100
            """)
    }
}
