import Authorization
import MetadataState
import S3API
import TextFormats

extension LifecycleConfiguration {
    /// Reads S3's XML, or the JSON of the AWS CLI and of `mc ilm rule export`, with the checks that S3 applies.
    init(file: String, stores: [String: String]) throws(AdminError) {
        var document = try Self.document(file)
        // The AWS CLI prints this header next to the rules.
        let header = "TransitionDefaultMinimumObjectSize"
        let varies = document.value(header) == "varies_by_storage_class"
        document.children.removeAll { $0.name == header }
        // S3 would choose random ids, which tell nothing in a preview.
        for (index, rule) in document.children.enumerated() where rule.name == "Rule" && rule.child("ID")?.text.isEmpty != false
        {
            document.children[index].children =
                rule.children.filter { $0.name != "ID" } + [.init(name: "ID", text: "(rule \(index + 1))")]
        }
        do throws(S3Error) {
            self = try LifecycleConfiguration(document)
            variesMinimumSize = varies
            try requireStores { stores[$0] }
        } catch {
            let general = "\(S3Error.malformedXML.message): "
            throw .malformed(
                "The rules are invalid: \(error.message.dropFirst(error.message.hasPrefix(general) ? general.count : 0))")
        }
    }

    private static func document(_ file: String) throws(AdminError) -> XMLElement {
        let (root, text) = ("LifecycleConfiguration", file.withoutLeadingSpace)
        if text.hasPrefix("<") {
            guard let document = try? XMLReader.read(Array(text.utf8)), document.name == root else {
                throw .malformed("The rules are not well-formed XML with the root element \(root).")
            }
            return document
        }
        let bytes = Array(file.utf8)
        do throws(MalformedJSON) { return XMLElement(root, try JSONReader.read(bytes)) } catch {
            let reason =
                if case .syntax(let byte) = error { JSONReader.explainSyntaxError(atByte: byte, of: bytes) } else {
                    error.description
                }
            throw .malformed("The rules are not valid JSON (\(reason)).")
        }
    }
}

extension XMLElement {
    /// A list such as `Rules` becomes a run of `Rule` elements.
    fileprivate init(_ name: String, _ value: JSONValue) {
        self.init(name: name)
        switch value {
        case .text(let date) where name == "Date": text = WrittenTime.rfc3339(date) ?? WrittenTime.rfc3339("\(date) Z") ?? date
        case .text(let written), .number(let written): text = written
        case .flag(let flag): text = "\(flag)"
        // No rule has these, and the checks then name them.
        case .null: children = [XMLElement(name: "null")]
        case .array: children = [XMLElement(name: "a list")]
        case .object(let fields):
            for (key, value) in fields {
                if case .array(let items) = value, key.hasSuffix("s") {
                    // The items share one string, because the name and the list can both be long.
                    let singular = String(key.dropLast())
                    children += items.map { XMLElement(singular, $0) }
                } else {
                    children.append(XMLElement(key, value))
                }
            }
        }
    }
}
