import Authorization
import MetadataState
import SharedOperations
import Testing

@Suite("Tags follow S3's rules in every protocol")
struct TagSetTests {
    private func refusal(_ keys: [String], of resource: TagSet.Resource = .object) -> String? {
        do throws(S3Error) {
            _ = try TagSet(checking: keys.map { ResourceTag(key: $0, value: "") }, of: resource)
            return nil
        } catch { return error.code }
    }

    @Test("An object has at most 10 tags, and a bucket 50", arguments: [(TagSet.Resource.object, 10), (.bucket, 50)])
    func count(resource: TagSet.Resource, limit: Int) {
        #expect(refusal((1...limit).map(String.init), of: resource) == nil)
        #expect(refusal((0...limit).map(String.init), of: resource) == "InvalidTag")
    }

    @Test("Empty, reserved, repeated and malformed keys are refused", arguments: [[""], ["AWS:a"], ["a", "a"], ["a*"]])
    func invalidKeys(keys: [String]) {
        #expect(refusal(keys) == "InvalidTag")
    }

    @Test("Keys that differ only in their Unicode form are different keys")
    func unicodeForms() {
        #expect(refusal(["\u{C5}", "\u{212B}"]) == nil)
    }
}
