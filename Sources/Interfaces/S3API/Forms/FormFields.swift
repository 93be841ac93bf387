package import Authorization

/// The fields of a form before its file (S3 API reference, "POST Object"). Case does not matter in their names.
package struct FormFields: Sendable {
    /// In lower case, in the order of the form.
    package private(set) var names: [String] = []
    private var values: [String: String] = [:]

    package init() {}

    /// - Parameter name: in lower case.
    package subscript(name: String) -> String? { values[name] }

    /// - Parameter name: as in the form.
    /// - Throws: `InvalidArgument` if there is no such field.
    func required(_ name: String) throws(S3Error) -> String {
        guard let value = values[name.lowercased()] else { throw .formFieldMissing(name) }
        return value
    }

    /// Fields of one name are one, with commas between their values.
    package mutating func add(_ name: String, _ value: String) {
        let name = name.lowercased()
        if values[name] == nil {
            names.append(name)
            values[name] = value
        } else {
            values[name]?.append(",\(value)")
        }
    }

    /// Puts the file's name in the place of `${filename}`, in all fields.
    ///
    /// - Parameter filename: as a browser sent it. Of a path the last part counts.
    /// - Throws: `MaxPostPreDataLengthExceededError` if that makes the fields larger than S3 allows.
    package mutating func expand(filename: String) throws(S3Error) {
        let filename = Array(filename.utf8)
        let start = filename.lastIndex { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: "\\") }.map { $0 + 1 } ?? 0
        var byteCount = 0
        for name in names {
            guard let value = values[name] else { continue }
            var rest = value.utf8[...]
            var expanded: [UInt8] = []
            while let dollar = rest.firstIndex(of: UInt8(ascii: "$")) {
                expanded.append(contentsOf: rest[..<dollar])
                rest = rest[dollar...]
                let isVariable = rest.starts(with: Self.variable)
                expanded.append(contentsOf: isVariable ? filename[start...] : [UInt8(ascii: "$")])
                rest = rest.dropFirst(isVariable ? Self.variable.count : 1)
                guard byteCount + expanded.count <= FormReader.byteCountMax else { throw .formFieldsTooLarge }
            }
            if expanded.isEmpty, rest.count == value.utf8.count { continue }
            expanded.append(contentsOf: rest)
            byteCount += expanded.count
            values[name] = String(decoding: expanded, as: UTF8.self)
        }
    }

    private static let variable = Array("${filename}".utf8)
}
