import AccessPolicy
import Testing

@Suite("Policies whose decisions change with the time")
struct ClockReadingTests {
    @Test(
        "A policy reads the clock if a condition or a variable asks for the time",
        arguments: [
            ("'DateLessThan':{'aws:CurrentTime':'2030-01-01T00:00:00Z'}", true),
            ("'NumericLessThan':{'aws:epochtime':'5'}", true), ("'StringLike':{'s3:prefix':'${aws:EpochTime}/*'}", true),
            ("'StringLike':{'s3:prefix':'${aws:username}/*'}", false), ("'Bool':{'aws:SecureTransport':'true'}", false),
        ])
    func conditions(condition: String, readsClock: Bool) throws {
        let statement = "{'Effect':'Allow','Action':'s3:*','Resource':'*','Condition':{\(condition)}}"
        #expect(try Fixtures.policy(.identity, statement).readsClock == readsClock)
    }
}
