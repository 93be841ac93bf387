/// An answer before it is XML or JSON. AWS's XML writes an element of a list as `<member>`, and an entry of a map as
/// `<entry><key>…</key><value>…</value></entry>`.
package indirect enum IAMValue: Equatable, Sendable {
    case text(String)
    case number(Int)
    case flag(Bool)
    case time(secondsSince1970: Int)
    case list([IAMValue])
    /// In the order of AWS's reference.
    case fields([Field])
    case map([Field])

    package struct Field: Equatable, Sendable {
        package var name: String
        package var value: IAMValue
    }
}

extension IAMValue: ExpressibleByDictionaryLiteral {
    /// Fields; those that are nil are left out.
    package init(dictionaryLiteral elements: (String, IAMValue?)...) {
        self = .fields(elements.compactMap { name, value in value.map { Field(name: name, value: $0) } })
    }
}

extension IAMValue {
    /// Of all texts in it.
    var textByteCount: Int {
        switch self {
        case .text(let text): text.utf8.count
        case .number, .flag, .time: 0
        case .list(let values): values.reduce(0) { $0 + $1.textByteCount }
        case .fields(let fields), .map(let fields): fields.reduce(0) { $0 + $1.value.textByteCount }
        }
    }

    /// The text of a field of a field; nil: there is none.
    package func text(_ outer: String, _ inner: String) -> String? {
        guard case .fields(let fields) = self, case .fields(let more)? = fields.first(where: { $0.name == outer })?.value,
            case .text(let text)? = more.first(where: { $0.name == inner })?.value
        else { return nil }
        return text
    }
}
