package import AccessPolicy
import Synchronization

/// Compiled policies by their text. After each change of an access record its account's callers are resolved anew, and
/// almost all of their policies are what they were.
package final class PolicyCache: Sendable {
    private struct Key: Hashable, Sendable {
        var text: String
        var kind: Policy.Kind
        var name: String

        /// By bytes: two ways to write an accent are one `String`, and two names of objects.
        static func == (first: Key, second: Key) -> Bool {
            first.kind == second.kind && first.name == second.name && first.text.utf8.elementsEqual(second.text.utf8)
        }
    }

    private let policies: Mutex<FairCache<Key, Policy>>

    package init(byteCountMax: Int = 32 << 20) { policies = Mutex(FairCache(byteCountMax: byteCountMax)) }

    func known(_ text: String, kind: Policy.Kind, name: String) -> Policy? {
        policies.withLock { $0[Key(text: text, kind: kind, name: name)] }
    }

    package func policy(_ text: String, kind: Policy.Kind, name: String, for account: String = "") throws(MalformedPolicy)
        -> Policy
    {
        if let policy = known(text, kind: kind, name: name) { return policy }
        let policy = try Policy(Array(text.utf8), kind: kind, name: name)
        let key = Key(text: text, kind: kind, name: name)
        policies.withLock { $0.insert(policy, for: key, of: account, byteCount: policy.memoryByteCount + name.utf8.count) }
        return policy
    }
}

/// Watches over the records that a directory looks up, and the policies that it has to compile because they are not in the cache.
package protocol PolicyMeter: Sendable {
    func willDecode(_ key: String, byteCount: Int) throws(IAMError)
    func willCompile(byteCount: Int) throws(IAMError)
    func didCompile(_ policy: Policy)
}
