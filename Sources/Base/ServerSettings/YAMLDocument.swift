import SavedFiles
import TextFormats
import Yams

/// The YAML of one file as a tree, with its aliases and merge keys resolved.
struct YAMLDocument {
    /// A file above this is not a configuration.
    private static let byteCountMax = 1 << 20

    /// Names it in errors.
    let file: String

    /// Blocks on the file system.
    func read() throws(InvalidConfiguration) -> String {
        do { return try SavedFile(file, byteCountMax: Self.byteCountMax).text() } catch {
            throw problem(line: error.place?.line, error.description)
        }
    }

    /// - Returns: nil if the text has nothing but comments.
    func compose(_ yaml: String) throws(InvalidConfiguration) -> Node? {
        do { try YAMLBounds.check(yaml) } catch { throw problem(line: error.line, error.message) }
        let root: Node?
        do {
            // The basic resolver: what a scalar means is decided by the key that reads it, not by how it looks.
            root = try Yams.compose(yaml: yaml, .basic, .default, .utf8)
        } catch let error as YamlError {
            throw describe(error)
        } catch {
            throw problem("cannot be parsed: \(error)")
        }
        guard let root else { return nil }
        return try merged(root)
    }

    /// `<<` brings the keys of other maps (yaml.org/type/merge.html). The map's own keys win, then those of the earlier map.
    private func merged(_ node: Node) throws(InvalidConfiguration) -> Node {
        switch node {
        case .scalar, .alias: return node
        case .sequence(let sequence):
            return .sequence(Node.Sequence(try sequence.map(merged), sequence.tag, sequence.style, sequence.mark))
        case .mapping(let mapping):
            var own: [(Node, Node)] = []
            var brought: [(Node, Node)] = []
            for (key, written) in mapping {
                let value = try merged(written)
                guard let name = key.scalar, name.string == "<<", name.style == .plain else {
                    own.append((key, value))
                    continue
                }
                for source in value.sequence.map({ Array($0) }) ?? [value] {
                    guard let source = source.mapping else {
                        throw problem(
                            line: name.mark?.line, key: "<<", "must be a map to merge, such as *name, or a list of them")
                    }
                    brought += source.map { ($0.key, $0.value) }
                }
            }
            var names = Set(own.map { $0.0.scalar?.string })
            let pairs = own + brought.filter { names.insert($0.0.scalar?.string).inserted }
            return .mapping(Node.Mapping(pairs, mapping.tag, mapping.style, mapping.mark))
        }
    }

    // MARK: Errors

    private func problem(line: Int? = nil, key: String? = nil, _ message: String) -> InvalidConfiguration {
        let origin = ConfigurationOrigin.file(path: file, line: line)
        return InvalidConfiguration(diagnostics: [
            ConfigurationDiagnostic(severity: .error, origin: origin, key: key, message: message)
        ])
    }

    private func describe(_ error: YamlError) -> InvalidConfiguration {
        switch error {
        case .scanner(let context, let text, let mark, let yaml), .parser(let context, let text, let mark, let yaml),
            .composer(let context, let text, let mark, let yaml):
            let lines = yaml.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
            let line = lines.dropFirst(mark.line - 1).first ?? ""
            let cause = Self.cause(text, context, in: line) ?? [text, context?.text].compactMap { $0 }.joined(separator: " ")
            // Text from a web page has them, and the parser stumbles only later.
            let pasted = lines.prefix(mark.line).lastIndex { !$0.contains("#") && $0.contains("\u{A0}") }
            let hint = pasted.map { "; line \($0 + 1) contains a no-break space, which YAML does not treat as a space" } ?? ""
            return problem(line: mark.line, "invalid YAML: \(cause) (column \(mark.column))\(hint)")
        case .duplicatedKeysInMapping(let duplicates, let context):
            let names = duplicates.sorted()
            return problem(
                line: context.mark.line, key: names.first,
                "is given more than once in the same section"
                    + (names.count > 1 ? "; so are: \(names.dropFirst().joined(separator: ", "))" : ""))
        case .reader(let text, let offset, _, let yaml):
            let place = offset.map { TextPlace(offset: $0, in: Array(yaml.utf8)) }
            return problem(line: place?.line, "invalid YAML: \(text)\(place.map { " (column \($0.column))" } ?? "")")
        case .no, .memory, .writer, .emitter, .representer, .dataCouldNotBeDecoded:
            return problem("cannot be parsed: \(error)")
        }
    }

    /// The usual mistake behind one of libyaml's messages; nil: none is known.
    private static func cause(_ message: String, _ context: YamlError.Context?, in line: Substring) -> String? {
        if line.prefix(while: \.isWhitespace).contains("\t") { return "the line is indented with a tab; use spaces" }
        let begun = context?.mark.line ?? 1
        switch message {
        case "found character that cannot start any token": return "a value that begins with this character needs quotes"
        case "found undefined alias": return "no anchor above has this name; a value that begins with * needs quotes"
        case "mapping values are not allowed in this context":
            return
                "a colon is not expected here; check the indentation and the colon of the key above, or put the value in quotes"
        case "could not find expected ':'": return "the key on line \(begun) must be followed by a colon and a space"
        case "did not find expected key", "did not find expected '-' indicator":
            return "this does not fit into the section that begins on line \(begun); check the indentation and the quotes"
        case "found unexpected end of stream": return "the quote that opens on line \(begun) is not closed"
        case "did not find expected ',' or ']'", "did not find expected ',' or '}'":
            return "the bracket that opens on line \(begun) is not closed, or a comma or quotes are missing inside it"
        case "found unknown escape character", "did not find expected hexdecimal number":
            return "a backslash between double quotes begins an escape; use single quotes"
        case "but found another document":
            return "a second document begins here, but a configuration must be a single document; remove the ---"
        default: return nil
        }
    }
}
