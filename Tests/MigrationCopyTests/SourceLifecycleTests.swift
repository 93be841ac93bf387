import MetadataState
import MigrationCopy
import Testing

@Suite("Lifecycle rules of other servers")
struct SourceLifecycleTests {
    private static let expiry = "<Expiration><Days>9</Days></Expiration>"
    private static let transition = "<Transition><Days>1</Days><StorageClass>COLD</StorageClass></Transition>"

    private func read(_ rules: String...) throws -> SourceLifecycle {
        let content = rules.map { "<Rule><Status>Enabled</Status>\($0)</Rule>" }.joined()
        return try SourceLifecycle(Array("<LifecycleConfiguration>\(content)</LifecycleConfiguration>".utf8))
    }

    @Test(
        "An action that we do not have is reported, and the rest of its rule stays",
        arguments: [
            expiry + transition, expiry + "<DelMarkerExpiration><Days>1</Days></DelMarkerExpiration>",
            "<Expiration><Days>9</Days><ExpiredObjectAllVersions>true</ExpiredObjectAllVersions></Expiration>",
        ])
    func actions(rule: String) throws {
        #expect(try read(rule).document == read(Self.expiry).document)
        #expect(try read(rule).remarks.count == 1)
    }

    @Test(
        "A rule with anything unknown or with no action left is reported and left out, and the others stay",
        arguments: [
            transition, expiry + "<Filter><Not><Prefix>keep/</Prefix></Not></Filter>", expiry + "<Except>keep/</Except>",
            expiry + "<Filter>logs/</Filter>", expiry + "<Prefix>a</Prefix><Filter><Prefix>b</Prefix></Filter>",
        ])
    func unknown(rule: String) throws {
        let found = try read(rule, Self.expiry)
        #expect(try found.document == read(Self.expiry).document)
        #expect(found.remarks.count == 1)
    }

    @Test("Conditions side by side must all hold, and keep their exact text")
    func conditions() throws {
        let found = try read(
            Self.expiry + "<Prefix> a&amp;</Prefix><Filter><Prefix/><ObjectSizeLessThan>5</ObjectSizeLessThan></Filter>")
        let filter = try #require(try SourceLifecycle(found.document).configuration.rules.first).filter
        #expect(filter.prefix == Array(" a&".utf8) && filter.sizeLessThan == 5)
    }
}
