import AdminAPI
import AdminDocuments
import LogTestKit
import NIOHTTP1
import Synchronization
import Testing

/// Performs nothing, and remembers what was asked of it.
final class FakeAccess: AccessAdministration {
    let accounts = ["0b": "backup"]
    static let secret = "a-secret-of-this-test"

    private let asked = Mutex<[AccessRequest]>([])

    var requests: [AccessRequest] { asked.withLock { $0 } }

    func perform(_ request: AccessRequest) async throws(AdminError) -> AccessValue {
        asked.withLock { $0.append(request) }
        guard request.parameters["UserName"] != "nobody" else {
            throw AdminError(.notFound, "NoSuchEntity", "The user with name nobody cannot be found.")
        }
        if request.action == "CreateAccessKey" {
            return .fields(["AccessKey": .fields(["AccessKeyId": .text("AK2"), "SecretAccessKey": .text(Self.secret)])])
        }
        return .fields(["User": .fields(["UserName": .text("alice"), "Tags": .list([.number(1), .flag(true)])])])
    }
}

@Suite("Users, keys and policies, asked for by the administration interface")
struct AccessOperationTests {
    private static let create = #"{"action":"CreateUser","parameters":{"UserName":"alice"}}"#

    @Test("An action is performed as it was asked for, also on a node without a cluster", arguments: [true, false])
    func perform(inCluster: Bool) async {
        let bench = OperationBench(inCluster: inCluster)
        let answer = await bench.ask(.POST, "/iam", body: Self.create)
        #expect(answer.status == 200)
        // Names are IAM's, and not in the style of other documents.
        #expect(answer.text == #"{"User":{"Tags":[1,true],"UserName":"alice"}}"# + "\n")
        _ = await bench.ask(.POST, "/iam", body: #"{"action":"ListUsers","account":"bob"}"#)
        #expect(
            bench.access.requests == [
                AccessRequest("CreateUser", ["UserName": "alice"]), AccessRequest("ListUsers", account: "bob"),
            ])
    }

    @Test("A refusal has IAM's code and status")
    func refused() async {
        let bench = OperationBench()
        let body = #"{"action":"GetUser","parameters":{"UserName":"nobody"}}"#
        let answer = await bench.ask(.POST, "/iam", body: body)
        #expect(answer.status == 404 && answer.code == "NoSuchEntity")
        #expect(bench.log.count("NoSuchEntity") == 1)
    }

    static let mistakes = [
        "", "[]", "{", "{}", #"{"action":7}"#, #"{"action":"ListUsers","parameters":[]}"#,
        #"{"action":"ListUsers","parameters":{"MaxItems":7}}"#, #"{"action":"ListUsers","parameters":"x"}"#,
        #"{"action":"ListUsers","account":7}"#, #"{"action":"ListUsers","user":"x"}"#,
        #"{"action":"ListUsers","parameters":{"a":{"b":"c"}}}"#,
    ]

    @Test("What is missing or of the wrong kind is refused, and nothing is performed", arguments: mistakes)
    func malformed(body: String) async {
        let bench = OperationBench()
        let answer = await bench.ask(.POST, "/iam", body: body)
        #expect(answer.status == 400 && answer.code == "MalformedRequest")
        #expect(bench.access.requests.isEmpty)
    }

    @Test("A form, which any page can have a browser send, is refused, and so is whoever shows no credentials")
    func strangers() async {
        let bench = OperationBench()
        let form: HTTPHeaders = ["Content-Type": "application/x-www-form-urlencoded"]
        #expect(await bench.ask(.POST, "/iam", body: "Action=CreateUser&UserName=eve", headers: form).status == 415)
        #expect(await bench.ask(.POST, "/iam", body: Self.create, token: nil).status == 401)
        #expect(bench.access.requests.isEmpty)
    }

    @Test(
        "The audit names the action and what it was done to, a new access key among that, and no secret",
        arguments: [(#","AccessKeyId":"AK1","SecretAccessKey":"\#(FakeAccess.secret)""#, "AK1"), ("", "AK2")])
    func audit(chosen: String, id: String) async {
        let bench = OperationBench()
        let body = #"{"action":"CreateAccessKey","account":"bob","parameters":{"UserName":"alice"\#(chosen)}}"#
        #expect(await bench.ask(.POST, "/iam", body: body).status == 200)
        let lines = bench.log.lines
        #expect(lines.count == 1)
        for part in ["iam:CreateAccessKey", "UserName=alice", "AccessKeyId=\(id)", "account=bob"] {
            #expect(lines[0].contains(part), "\(lines)")
        }
        #expect(!lines[0].contains(FakeAccess.secret))
    }

    @Test("Without credentials each change has its line, and reads have one a minute")
    func localAudit() async {
        let bench = OperationBench(credentials: OperationBench.credentials(nil, loopback: true))
        for _ in 1...5 {
            _ = await bench.ask(.POST, "/iam", body: Self.create, token: nil)
            _ = await bench.ask(.POST, "/iam", body: #"{"action":"ListUsers"}"#, token: nil)
            _ = await bench.ask(.POST, "/iam", body: #"{"action":"GetSessionToken"}"#, token: nil)
        }
        #expect(bench.log.count("iam:CreateUser") == 5)
        #expect(bench.log.count("iam:ListUsers") == 1)
        #expect(bench.log.count("iam:GetSessionToken") == 5)
    }
}
