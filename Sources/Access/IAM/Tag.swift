import AccessPolicy

package struct Tag: Recorded, Equatable, Sendable {
    static let countMax = 50

    package var key = ""
    package var value = ""

    init() {}

    package init(key: String, value: String) {
        self.key = key
        self.value = value
    }

    mutating func code(with coder: inout RecordCoder) {
        coder.code(&key)
        coder.code(&value)
    }
}

extension [Tag] {
    /// Keys are the same in any case, as everywhere in IAM.
    subscript(key: String?) -> ContextValue? {
        guard let key = key?.lowercased() else { return nil }
        return first { $0.key.lowercased() == key }.map { .text($0.value) }
    }

    mutating func remove(keys: [String]) {
        let keys = Set(keys.map { $0.lowercased() })
        removeAll { keys.contains($0.key.lowercased()) }
    }

    /// What is new wins, in the place of the old.
    mutating func merge(_ tags: [Tag]) {
        for tag in tags {
            if let index = firstIndex(where: { $0.key.lowercased() == tag.key.lowercased() }) {
                self[index] = tag
            } else {
                append(tag)
            }
        }
    }
}
