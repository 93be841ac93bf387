import AccessPolicy
import Testing

@Suite("Conditions hold as AWS's guide says")
struct ConditionTests {
    private static let agent = ContextKey(.userAgent)
    private static let maxKeys = ContextKey(.maxKeys)
    private static let now = ContextKey(.currentTime)
    private static let address = ContextKey(.sourceIP)
    private static let tags = ContextKey(.tagKeys)

    @Test(
        "Each operator, with a value that it accepts and one that it does not",
        arguments: [
            ("'StringEquals':{'aws:UserAgent':['a','Curl*']}", agent, "Curl*", "Curl"),
            ("'StringNotEquals':{'aws:UserAgent':'curl'}", agent, "Curl", "curl"),
            ("'StringEqualsIgnoreCase':{'aws:UserAgent':'ÉTÉ'}", agent, "été", "ete"),
            ("'StringNotEqualsIgnoreCase':{'aws:UserAgent':'CURL'}", agent, "wget", "curl"),
            ("'StringLike':{'aws:UserAgent':['c?rl','w*t']}", agent, "cürl", "cuurl"),
            ("'StringNotLike':{'aws:UserAgent':'curl*'}", agent, "wget", "curl/8"),
            ("'StringEquals':{'aws:UserAgent':'${aws:username}'}", agent, "alice", "${aws:username}"),
            ("'NumericEquals':{'s3:max-keys':10}", maxKeys, "10.0", "11"),
            ("'NumericNotEquals':{'s3:max-keys':'10'}", maxKeys, "11", "10"),
            ("'NumericLessThan':{'s3:max-keys':10}", maxKeys, "9", "10"),
            ("'NumericLessThanEquals':{'s3:max-keys':10}", maxKeys, "10", "10.5"),
            ("'NumericGreaterThan':{'s3:max-keys':10}", maxKeys, "1e3", "nan"),
            ("'NumericGreaterThanEquals':{'s3:max-keys':10}", maxKeys, "10", "-10"),
            ("'DateEquals':{'aws:CurrentTime':'2020-02-29'}", now, "2020-02-29T01:00:00+01:00", "2020-03-01"),
            ("'DateNotEquals':{'aws:CurrentTime':'1970'}", now, "1", "0"),
            ("'DateLessThan':{'aws:CurrentTime':'2020-01-01T00:00:01Z'}", now, "2020-01-01T00:00Z", "2020-01-01T00:00:01.5Z"),
            ("'DateLessThanEquals':{'aws:CurrentTime':'1577836800'}", now, "2020", "2020-02"),
            ("'DateGreaterThan':{'aws:CurrentTime':'2020-01'}", now, "2021", "2020"),
            ("'DateGreaterThanEquals':{'aws:CurrentTime':'2020-01-01'}", now, "2020-01-01", "2019-12-31T23:59:59Z"),
            ("'Bool':{'aws:SecureTransport':true}", ContextKey(.secureTransport), "True", "false"),
            ("'BinaryEquals':{'aws:UserAgent':'Y3VybA=='}", agent, "curl", "Y3VybA=="),
            ("'IpAddress':{'aws:SourceIp':['10.0.0.0/8','192.0.2.1']}", address, "10.255.0.1", "192.0.2.2"),
            ("'IpAddress':{'aws:SourceIp':'10.0.0.0/8'}", address, "::ffff:10.1.2.3", "::10.1.2.3"),
            (
                "'IpAddress':{'aws:SourceIp':'2001:DB8:1234:5678::/64'}", address, "2001:db8:1234:5678::9",
                "2001:db8:1234:5679::"
            ),
            ("'IpAddress':{'aws:SourceIp':'::/0'}", address, "::1", "127.0.0.1"),
            ("'NotIpAddress':{'aws:SourceIp':'10.0.0.0/8'}", address, "11.0.0.0", "10.0.0.0"),
            ("'ArnEquals':{'aws:UserAgent':'arn:aws:s:*:1:f/*'}", agent, "arn:aws:s:us:1:f/x:1:f/d", "arn:aws:s:us:2:g:1:f/d"),
            ("'ArnLike':{'aws:UserAgent':'arn:aws:iam::1:user/${aws:username}'}", agent, "arn:aws:iam::1:user/alice", "alice"),
            ("'ArnLike':{'aws:UserAgent':'arn:aws:s?:1:2:3'}", agent, "arn:aws:s3:1:2:3", "arn:aws:s::1:2:3"),
            ("'ArnNotLike':{'aws:UserAgent':'arn:*:s3:::a?'}", agent, "arn:aws:s3:::b", "arn:aws:s3:::ab"),
            ("'ArnNotEquals':{'aws:UserAgent':'*'}", ContextKey(.referer), "missing keys are no match", ""),
        ])
    func operators(condition: String, key: ContextKey, accepted: String, refused: String) throws {
        #expect(try Fixtures.holds(condition, [key: .text(accepted)]))
        if !refused.isEmpty { #expect(try !Fixtures.holds(condition, [key: .text(refused)])) }
    }

    @Test(
        "A missing key",
        arguments: [
            ("StringEquals", false), ("StringNotEquals", true), ("StringEqualsIfExists", true),
            ("StringNotEqualsIfExists", true),
            ("ForAllValues:StringEquals", true), ("ForAnyValue:StringEquals", false), ("ForAnyValue:StringNotEquals", false),
            ("ForAllValues:StringNotEquals", true),
        ])
    func missing(name: String, holds: Bool) throws {
        #expect(try Fixtures.holds("'\(name)':{'aws:TagKeys':'a'}") == holds)
        #expect(try Fixtures.holds("'\(name)':{'aws:TagKeys':'a'}", [Self.tags: .list([])]) == holds)
    }

    @Test(
        "Many values at once",
        arguments: [
            ("ForAllValues:StringEquals", ["a", "b"], true), ("ForAllValues:StringEquals", ["a", "c"], false),
            ("ForAnyValue:StringEquals", ["a", "c"], true), ("ForAnyValue:StringEquals", ["c"], false),
            ("ForAllValues:StringNotEquals", ["c", "d"], true), ("ForAllValues:StringNotEquals", ["c", "a"], false),
            ("ForAnyValue:StringNotEquals", ["c", "a"], true), ("ForAnyValue:StringNotEquals", ["b", "a"], false),
            ("StringEquals", ["c", "a"], true), ("StringNotEquals", ["c", "a"], false),
        ])
    func sets(name: String, values: [String], holds: Bool) throws {
        #expect(try Fixtures.holds("'\(name)':{'aws:TagKeys':['a','b']}", [Self.tags: .list(values)]) == holds)
    }

    @Test("Null asks whether a key is there")
    func null() throws {
        #expect(try Fixtures.holds("'Null':{'aws:TokenIssueTime':true}"))
        #expect(try !Fixtures.holds("'Null':{'aws:TokenIssueTime':'false'}"))
        #expect(try Fixtures.holds("'Null':{'aws:TokenIssueTime':'false'}", [ContextKey(.tokenIssueTime): .number(1)]))
    }

    @Test("All operators and all keys must hold")
    func conjunction() throws {
        let both = "'StringEquals':{'aws:UserAgent':'a','aws:Referer':'b'},'Bool':{'aws:ViaAWSService':false}"
        #expect(try Fixtures.holds(both, [Self.agent: .text("a"), ContextKey(.referer): .text("b")]))
        #expect(try !Fixtures.holds(both, [Self.agent: .text("a")]))
    }

    @Test("The request itself answers keys about the principal and the owner")
    func known() throws {
        for (key, value) in [
            ("aws:username", "alice"), ("AWS:UserID", "AIDAALICE"),
            ("aws:PrincipalArn", "arn:aws:iam::111122223333:user/staff/alice"),
            ("aws:PrincipalAccount", "111122223333"), ("aws:PrincipalType", "User"), ("s3:ResourceAccount", "111122223333"),
            ("aws:ResourceAccount", "111122223333"), ("aws:PrincipalIsAWSService", "false"),
        ] {
            #expect(try Fixtures.holds("'StringEquals':{'\(key)':'\(value)'}"), "\(key)")
        }
        #expect(try !Fixtures.holds("'StringLike':{'aws:SourceVpc':'*'}"))
    }

    @Test("Numbers, truth and times are also texts")
    func values() throws {
        for (value, text) in [
            (ContextValue.number(-5), "-5"), (.flag(true), "true"), (.time(secondsSince1970: 0), "1970-01-01T00:00:00Z"),
            (.time(secondsSince1970: 951_868_799), "2000-02-29T23:59:59Z"),
            (.time(secondsSince1970: .max), "9999-12-31T23:59:59Z"),
            (.time(secondsSince1970: .min), "1970-01-01T00:00:00Z"), (.time(secondsSince1970: -1), "1970-01-01T00:00:00Z"),
        ] {
            #expect(try Fixtures.holds("'StringEquals':{'aws:UserAgent':'\(text)'}", [Self.agent: value]), "\(text)")
        }
        let time = [Self.now: ContextValue.time(secondsSince1970: 951_782_400)]
        #expect(try Fixtures.holds("'DateEquals':{'aws:CurrentTime':'2000-02-29T00:00:00Z'}", time))
    }

    @Test("A variable without a value makes no Allow wider, and no Deny narrower")
    func unknownVariable() throws {
        let condition = "'StringNotEquals':{'aws:UserAgent':'${aws:RequestTag/none}'}"
        #expect(try !Fixtures.holds(condition, [Self.agent: .text("a")]))
        let statements =
            "{'Effect':'Allow','Action':'*','Resource':'*'},{'Effect':'Deny','Action':'*','Resource':'*','Condition':{\(condition)}}"
        let policies = Policies(identity: [try Fixtures.policy(.identity, statements)])
        #expect(policies.decide(Fixtures.request()) { $0 == Self.agent ? .text("a") : nil }.outcome == .explicitlyDenied)
    }

    @Test("Variables came with version 2012-10-17")
    func versions() throws {
        let condition = "'StringEquals':{'aws:UserAgent':'${aws:username}'}"
        #expect(try Fixtures.holds(condition, [Self.agent: .text("${aws:username}")], version: "2008-10-17"))
    }
}
