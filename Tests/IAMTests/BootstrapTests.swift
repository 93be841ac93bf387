import AccessPolicy
import IAM
import Testing

/// A cluster whose nodes start with the files that a test gives them. `world` stands for the operator's commands.
private final class Cluster {
    let world = World()
    var members: Set<String>
    var bucket: BootstrapContext.Bucket?
    /// The current one first.
    var sealingKeys = ["first"]
    var isFromRelease1 = false
    var isSettled = false
    /// The node stops after it has written to the bucket.
    var crashes = false
    private var random: UInt64 = 1

    init(_ members: Set<String> = ["1"]) { self.members = members }

    /// - Parameter file: nil if the node has no section.
    /// - Returns: the remarks, and the codes of refusals.
    @discardableResult
    func start(_ id: String = "1", _ file: [BootstrapItem]?) -> [String] {
        var node = BootstrapNode(id: id, members: members)
        (node.hasSection, node.isSettled) = (file != nil, file != nil && isSettled)
        var problems: [String] = []
        for item in world.directory.bootstrapItems(besides: file ?? [], of: node, account: World.account) + (file ?? []) {
            while true {
                let outcome = world.directory.bootstrap(item, context(node))
                write(outcome.changes)
                guard let bucketWrite = outcome.bucketWrite else {
                    problems += outcome.remarks + [outcome.refusal?.code].compactMap { $0 }
                    break
                }
                if !outcome.changes.isEmpty { continue }
                switch bucketWrite {
                case .create: bucket = BootstrapContext.Bucket(isOwn: true, policy: item.document, isVersioned: false)
                case .setPolicy: bucket?.policy = item.document
                case .setVersioning: bucket?.isVersioned = item.isVersioned
                }
                if crashes { return problems }
            }
        }
        write(world.directory.bootstrapEnd(of: node, hasHadKeys: isFromRelease1))
        return problems
    }

    func write(_ changes: [IAMChange]) { for change in changes { world.records.values[change.key] = change.value } }

    func restore(_ backup: MemoryRecords) {
        let running = world.records
        world.records = backup
        write(BootstrapRestore.changes(running: running, restored: backup))
        #expect(BootstrapRestore.changes(running: running, restored: world.records) == [])
    }

    /// Nil unless the key is active.
    func secret(_ id: String = "app-key") throws -> String? {
        try world.directory.secret(ofAccessKey: id).flatMap { Self.open($0.sealed) }
    }

    func policies(_ user: String = "app") throws -> [String] {
        let answer = flat(try world.perform("ListAttachedUserPolicies", [("UserName", user)]))
        return answer.filter { $0.key.hasSuffix("PolicyName") }.values.sorted()
    }

    private static func open(_ sealed: [UInt8]) -> String? {
        String(decoding: sealed, as: UTF8.self).split(separator: " ").last.map { String($0) }
    }

    private func next() -> UInt64 {
        random = random &* 2_862_933_555_777_941_757 &+ 3_037_000_493
        return random >> 20
    }

    private func context(_ node: BootstrapNode) -> BootstrapContext {
        let request = IAMRequest(
            "", [], caller: World.root, millisecondsSince1970: world.now * 1000,
            randomBytes: { count in (0..<count).map { _ in UInt8(truncatingIfNeeded: self.next() >> 20) } },
            seal: { secret, _ in Array("\(self.next()) \(secret)".utf8) }, sessionToken: { _ in "" })
        var context = BootstrapContext(node: node, request: request) { "\($0.hashValue)" }
        (context.bucket, context.hasHadKeys) = (bucket, isFromRelease1)
        context.secretDigests = { secret in self.sealingKeys.map { "\($0) \(($0 + secret).hashValue)" } }
        context.open = { sealed, _ in Self.open(sealed) }
        return context
    }
}

private func user(
    _ secret: String? = "secret-A", _ policies: [String] = [], groups: [String] = [], key: String = "app-key",
    name: String = "app"
) -> BootstrapItem {
    var item = BootstrapItem(.user, name)
    (item.policies, item.groups, item.accessKey) = (policies, groups, secret.map { (id: key, secret: $0) })
    return item
}

private func policy(_ action: String) -> BootstrapItem {
    var item = BootstrapItem(.policy, "own")
    item.document = World.allow(action)
    return item
}

private func bucket(_ policy: String?, isVersioned: Bool = false) -> BootstrapItem {
    var item = BootstrapItem(.bucket, "photos")
    (item.document, item.isVersioned) = (policy, isVersioned)
    return item
}

@Suite("Bootstrap creates each item once, and applies edits")
struct BootstrapTests {
    @Test("A start with the same file writes nothing, and the record holds no secret")
    func steady() throws {
        let cluster = Cluster()
        let file = [policy("s3:*"), BootstrapItem(.group, "staff"), user("secret-A", ["own"], groups: ["Staff"]), bucket("{}")]
        #expect(cluster.start("1", file) == [])
        let before = cluster.world.records.values
        cluster.world.now += 100
        #expect(cluster.start("1", file) == [] && cluster.world.records.values == before)
        #expect(before.filter { String(decoding: $0.value, as: UTF8.self).contains("secret-A") }.map(\.key) == ["key/app-key"])
    }

    @Test("An item goes when the nodes that had it have left, even one by one", arguments: [false, true])
    func orphan(hasRemovedIt: Bool) throws {
        let cluster = Cluster(["1", "2", "3"])
        for id in hasRemovedIt ? ["1", "2", "3"] : ["1", "2"] { cluster.start(id, [user()]) }
        cluster.start("3", [])
        for members: Set in [["2", "3", "4"], ["3", "4", "5"]] {
            cluster.members = members
            for id in ["3", "4"] { cluster.start(id, []) }
            #expect(try cluster.secret() == "secret-A")
        }
        cluster.isSettled = true
        for id in ["3", "4", "5"] { cluster.start(id, []) }
        #expect(try cluster.secret() == nil)
    }

    @Test("A single node that loses its section as it becomes a member has not removed its items")
    func sectionLostOnJoining() throws {
        let cluster = Cluster([])
        cluster.start(BootstrapNode.singleID, [user()])
        cluster.members = ["1"]
        cluster.start("1", nil)
        cluster.isSettled = true
        cluster.start("1", [policy("s3:*")])
        #expect(try cluster.secret() == "secret-A")
    }

    @Test("Commands stay in force when other settings are edited")
    func commands() throws {
        let (cluster, staff) = (Cluster(), BootstrapItem(.group, "staff"))
        cluster.start("1", [staff, user("secret-A", ["admin"], groups: ["staff"])])
        try cluster.world.run(
            """
            UpdateAccessKey AccessKeyId=app-key Status=Inactive
            DetachUserPolicy UserName=app PolicyArn=ready:admin
            AttachUserPolicy UserName=app PolicyArn=ready:writeonly
            RemoveUserFromGroup UserName=app GroupName=staff
            DeleteGroup GroupName=staff
            """)
        #expect(cluster.start("1", [staff, user("secret-A", ["readonly", "admin"], groups: ["staff"])]) == [])
        #expect(try cluster.secret() == nil)
        #expect(try cluster.policies() == ["readonly", "writeonly"])
        try cluster.world.run("GetGroup GroupName=staff -> NoSuchEntity")
    }

    @Test("A deleted user returns only when it is removed and added again, and never with its old secret")
    func deletedUser() throws {
        let cluster = Cluster()
        cluster.start("1", [user()])
        try cluster.world.run("DeleteAccessKey AccessKeyId=app-key\nDeleteUser UserName=app")
        #expect(cluster.start("1", [user("secret-B", ["readonly"])]) == [])
        try cluster.world.run("GetUser UserName=app -> NoSuchEntity")
        cluster.start("1", [])
        #expect(cluster.start("1", [user("secret-A", ["readonly"])]).count == 1)
        #expect(try cluster.secret() == nil)
        #expect(try cluster.policies() == ["readonly"])
        #expect(cluster.start("1", [user("secret-B", ["readonly"])]) == [])
        #expect(try cluster.secret() == "secret-B")
    }

    @Test("Edits take rights away, and so does going back")
    func edits() throws {
        let (cluster, staff) = (Cluster(), BootstrapItem(.group, "staff"))
        let narrow = [staff, user("secret-A", ["readonly"]), bucket(nil, isVersioned: true)]
        cluster.start("1", narrow)
        cluster.start("1", [staff, user("secret-B", ["admin"], groups: ["staff"], key: "other-key"), bucket("{}")])
        #expect(try [cluster.secret(), cluster.secret("other-key")] == [nil, "secret-B"])
        #expect(cluster.bucket?.policy == "{}" && cluster.bucket?.isVersioned == false)
        #expect(cluster.start("1", narrow) == [])
        #expect(try [cluster.secret(), cluster.secret("other-key")] == ["secret-A", nil])
        #expect(try cluster.policies() == ["readonly"])
        #expect(cluster.bucket?.policy == nil && cluster.bucket?.isVersioned == true)
        try cluster.world.run("ListGroupsForUser UserName=app -> Groups.count=0")
    }

    @Test("A policy can be edited more often than it keeps versions, and space is no edit")
    func versions() throws {
        let cluster = Cluster()
        for number in 1...7 { #expect(cluster.start("1", [policy("s3:Get\(number)*")]) == []) }
        var spaced = policy("s3:Get7*")
        spaced.document = spaced.document?.replacing(",", with: ",\n ")
        cluster.start("1", [spaced])
        try cluster.world.run("GetPolicy PolicyArn=own:policy/own -> Policy.DefaultVersionId=v7")
    }

    @Test("Removing an item takes back what the file gave, and removing the section changes nothing")
    func removal() throws {
        let cluster = Cluster()
        let file = [user("secret-A", ["admin"]), bucket("{}", isVersioned: true)]
        cluster.start("1", file)
        cluster.start("1", nil)
        cluster.start("1", [])
        #expect(try cluster.secret() == "secret-A")
        cluster.start("1", file)
        #expect(cluster.start("1", [user(name: "heir")]) == [])
        #expect(try cluster.policies() == [])
        #expect(cluster.bucket?.policy == nil && cluster.bucket?.isVersioned == true)
        try cluster.world.run("GetAccessKeyInfo AccessKeyId=app-key -> UserName=heir")
    }

    @Test("A refused item changes nothing")
    func refusal() throws {
        let cluster = Cluster()
        #expect(cluster.start("1", [user("secret-A", ["admin", "unknown"])]) == ["NoSuchEntity"])
        #expect(cluster.world.records.values.isEmpty)
        #expect(cluster.start("1", [user(), user(name: "thief")]) == ["EntityAlreadyExists"])
    }

    /// Each step is a node, the secret in its file (`-`: the user is not listed), and the secret in force afterwards. `!` marks a
    /// start that is reported.
    @Test(
        "Nodes with different files do not go back and forth",
        arguments: [
            "1AA 2AA 3AA 1BB 2AB! 1BB 3AB! 2BB 3BB",
            "1AA 2AA 3AA 1BB 2BB 1CC 2CC 3AC! 3BC! 3CC",
            "1AA 2AA 1BB 2BB 3AB!",
            "1AA 2AA 3AA 1BB 2BB 3BB 3AB! 3BB 1AB! 2AA 3BA! 3AA",
            "1AA 2AA 3AA 1BB 1AA 1BA! 2BB",
            "1AA 2-A 3-A 2AA 3AA 1-A! 2-- 3A-! 3-- 1A-! 2AA",
        ])
    func rolling(_ steps: String) throws {
        let cluster = Cluster(["1", "2", "3"])
        for step in steps.split(separator: " ").map({ $0.map { String($0) } }) {
            let problems = cluster.start(step[0], step[1] == "-" ? [] : [user("secret-" + step[1])])
            #expect(try cluster.secret() == (step[2] == "-" ? nil : "secret-" + step[2]), "\(step)")
            #expect(problems.count == step.count - 3, "\(step)")
        }
    }

    @Test("A member that was down for more edits than are remembered changes nothing, and a former member has no vote")
    func longAbsence() throws {
        let cluster = Cluster(["1", "2"])
        cluster.start("2", [user()])
        for number in 1...40 { cluster.start("1", [user("secret-\(number)")]) }
        cluster.start("2", [user()])
        #expect(try cluster.secret() == "secret-40")
        cluster.start("2", [user("secret-40")])
        cluster.members = ["1"]
        cluster.start("1", [user("secret-39")])
        #expect(try cluster.secret() == "secret-39")
    }

    @Test("A bucket's edit that was broken off is finished or taken back, and commands on the bucket stay")
    func buckets() {
        let cluster = Cluster()
        cluster.crashes = true
        cluster.start("1", [bucket(nil, isVersioned: true)])
        cluster.start("1", [bucket("{public}", isVersioned: true)])
        cluster.crashes = false
        #expect(cluster.bucket?.policy == "{public}")
        cluster.start("1", [bucket(nil, isVersioned: true)])
        #expect(cluster.bucket?.policy == nil && cluster.bucket?.isVersioned == true)
        cluster.start("1", [bucket("{public}")])
        cluster.bucket?.policy = "{by command}"
        cluster.start("1", [bucket("{public}", isVersioned: true)])
        cluster.start("1", [bucket(nil)])
        #expect(cluster.bucket?.policy == "{by command}")
        cluster.bucket = nil
        #expect(cluster.start("1", [bucket("{other}")]) == [] && cluster.bucket == nil)
    }

    @Test("After release 1.0.0, an ignored edit is applied unless a command may have followed", arguments: [0, 60])
    func ignoredEdit(secondsToKey: Int) throws {
        let cluster = Cluster(["1", "2"])
        cluster.isFromRelease1 = true
        cluster.world.texts["wide"] = World.allow("s3:*")
        try cluster.world.run("CreateUser UserName=app\nCreatePolicy PolicyName=own PolicyDocument=$wide")
        cluster.world.now += secondsToKey
        try cluster.world.run("CreateAccessKey UserName=app AccessKeyId=app-key SecretAccessKey=secret-A")
        #expect(cluster.start("1", [policy("s3:Get*"), user("secret-B")]).count == (secondsToKey == 0 ? 0 : 1))
        cluster.start("2", [policy("s3:*"), user("secret-A")])
        #expect(try cluster.secret() == (secondsToKey == 0 ? "secret-B" : "secret-A"))
        try cluster.world.run("GetPolicy PolicyArn=own:policy/own -> Policy.DefaultVersionId=v2")
    }

    @Test("After release 1.0.0, a missing user needs a new secret, and a detached policy stays detached")
    func deletedBeforeUpgrade() throws {
        let cluster = Cluster(["1", "2"])
        cluster.isFromRelease1 = true
        try cluster.world.run("CreateUser UserName=plain")
        let plain = user(nil, ["admin"], name: "plain")
        cluster.start("2", nil)
        for _ in 1...2 { #expect(cluster.start("1", [plain, user("secret-A", ["readonly"])]).count == 2) }
        try cluster.world.run("GetUser UserName=app -> NoSuchEntity")
        #expect(try cluster.policies("plain") == [])
        try cluster.world.run("AttachUserPolicy UserName=plain PolicyArn=ready:admin")
        #expect(cluster.start("1", [plain, user("secret-B", ["readonly"]), user(key: "new-key", name: "new")]) == [])
        #expect(try [cluster.secret(), cluster.secret("new-key")] == ["secret-B", "secret-A"])
        #expect(try cluster.policies() == ["readonly"])
    }

    @Test("An item that release 1.0.0 left half-created is finished")
    func note() throws {
        let cluster = Cluster()
        try cluster.world.run("CreateUser UserName=app")
        cluster.world.records.values["note/user=app"] = []
        #expect(cluster.start("1", [user()]) == [] && cluster.world.records["note/user=app"] == nil)
        #expect(try cluster.secret() == "secret-A")
    }

    @Test("A restore brings back no older value, and no user that was deleted")
    func restore() throws {
        let cluster = Cluster(["1", "2"])
        let old = [user("secret-A", ["admin"])]
        for node in ["1", "2"] { cluster.start(node, old) }
        let backup = cluster.world.records
        let new = [
            user("secret-B", ["readonly", "writeonly"]), user(key: "gone", name: "gone"), user(key: "late", name: "late"),
        ]
        cluster.start("1", new)
        try cluster.world.run(
            """
            DeleteAccessKey AccessKeyId=gone
            DeleteUser UserName=gone
            DetachUserPolicy UserName=app PolicyArn=ready:writeonly
            """)
        cluster.restore(backup)
        cluster.start("1", new)
        cluster.start("2", old)
        #expect(try ["app-key", "gone", "late"].map(cluster.secret) == ["secret-B", nil, "secret-A"])
        #expect(try cluster.policies() == ["readonly"])
    }

    @Test("A restore does not open a bucket that was closed by command")
    func restoredBucket() {
        let cluster = Cluster()
        cluster.start("1", [bucket(nil)])
        let backup = cluster.world.records
        cluster.start("1", [bucket("{public}")])
        cluster.bucket?.policy = nil
        cluster.restore(backup)
        #expect(cluster.start("1", [bucket("{public}")]).count == 1 && cluster.bucket?.policy == nil)
    }

    @Test("A new sealing key is no edit", arguments: [["second"], ["second", "first"]])
    func newSealingKey(_ keys: [String]) throws {
        let cluster = Cluster()
        cluster.start("1", [user()])
        try cluster.world.run("DeleteAccessKey AccessKeyId=app-key")
        cluster.sealingKeys = keys
        cluster.start("1", [user()])
        #expect(try cluster.secret() == nil)
        cluster.start("1", [user("secret-B")])
        #expect(try cluster.secret() == "secret-B")
    }

    @Test("The records of items that nobody lists are bounded")
    func bound() {
        let cluster = Cluster()
        let groups = (0..<IAMDirectory.unlistedBootstrapCountMax + 3).map { BootstrapItem(.group, "group\($0)") }
        func count() -> Int { cluster.world.records.values.keys.filter { $0.hasPrefix("bootstrap/item/") }.count }
        cluster.start("1", groups)
        #expect(count() == groups.count)
        cluster.start("1", [groups[0]])
        #expect(count() == groups.count - 2)
    }
}
