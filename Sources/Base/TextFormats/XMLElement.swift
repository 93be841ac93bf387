/// An element of a request's XML document.
package struct XMLElement: Sendable, Equatable {
    /// Without prefix and namespace.
    package var name: String
    /// The character data directly inside, references resolved.
    package var text: String
    package var children: [XMLElement]

    package init(name: String, text: String = "", children: [XMLElement] = []) {
        self.name = name
        self.text = text
        self.children = children
    }

    /// The first child of that name.
    package func child(_ name: String) -> XMLElement? {
        children.first { $0.name == name }
    }

    /// The text of the first child of that name, without white space around it.
    package func value(_ name: String) -> String? {
        child(name)?.trimmedText
    }

    /// For values that are words and numbers; a key is taken with all its blanks.
    package var trimmedText: String {
        let isBlank: (Character) -> Bool = { $0 == " " || $0 == "\t" || $0.isNewline }
        guard let first = text.firstIndex(where: { !isBlank($0) }), let last = text.lastIndex(where: { !isBlank($0) }) else {
            return ""
        }
        return String(text[first...last])
    }
}
