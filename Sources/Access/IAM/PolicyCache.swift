package import AccessPolicy
import Synchronization

/// Compiled policies by their text. After each change of an access record all callers are resolved anew, and almost all of
/// their policies are what they were.
package final class PolicyCache: Sendable {
    private struct Key: Hashable {
        var text: String
        var kind: Policy.Kind
        var name: String

        /// By bytes: two ways to write an accent are one `String`, and two names of objects.
        static func == (first: Key, second: Key) -> Bool {
            first.kind == second.kind && first.name == second.name && first.text.utf8.elementsEqual(second.text.utf8)
        }
    }

    /// What was used lately, and what was used before that. When the first is full, the second is forgotten.
    private struct Generations {
        var young: [Key: Policy] = [:]
        var old: [Key: Policy] = [:]
        var youngByteCount = 0
    }

    private let generations = Mutex(Generations())
    /// Of the texts in each generation. Compiled policies take some ten times as much.
    private let byteCountMax: Int

    package init(byteCountMax: Int = 2 * 1024 * 1024) { self.byteCountMax = byteCountMax }

    package func policy(_ text: String, kind: Policy.Kind, name: String) throws(MalformedPolicy) -> Policy {
        let key = Key(text: text, kind: kind, name: name)
        if let policy = generations.withLock({ $0.young[key] }) { return policy }
        let old = generations.withLock { $0.old[key] }
        let policy = if let old { old } else { try Policy(Array(text.utf8), kind: kind, name: name) }
        generations.withLock { generations in
            if generations.youngByteCount > byteCountMax {
                generations = Generations(old: generations.young)
            }
            generations.young[key] = policy
            generations.youngByteCount += text.utf8.count + name.utf8.count
        }
        return policy
    }
}
