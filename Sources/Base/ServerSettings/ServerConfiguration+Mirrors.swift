import Addresses

extension ServerConfiguration {
    /// A live copy of a bucket in another S3 server.
    package struct Mirror: Sendable, Equatable {
        package var name: String
        package var bucket: String
        package var prefix: String
        package var server: OtherServer
        package var toBucket: String
        package var copiesDeletions: Bool
        /// The most keys that are copied at once.
        package var concurrency: Int

        /// After a reported problem some may be missing: the configuration is refused as a whole.
        static func all(in root: ConfigurationSection, _ reader: ConfigurationReader) -> [Mirror] {
            let bucketName = ValueType.word("name", lengths: 1...255, besides: ".-")
            let read =
                root.list("mirrors") { section -> (name: Located<String>?, mirror: Mirror?) in
                    let name = section.required("name", .shortName("name", called: "a name"))
                    let bucket = section.required("bucket", bucketName)
                    let prefix = section.optional("prefix", .text())
                    if let prefix { warnOfMistakes(in: prefix, reader) }
                    let server = OtherServer(reading: section, reader)
                    let toBucket = section.required("to_bucket", bucketName)
                    let copiesDeletions = section.value("copy_deletions", .truth, default: false).value
                    let concurrency = section.value("concurrency", .integer(2...64), default: 16).value
                    guard let name, let bucket, let server, let toBucket else { return (name, nil) }
                    let mirror = Mirror(
                        name: name.value, bucket: bucket.value, prefix: prefix?.value ?? "", server: server,
                        toBucket: toBucket.value,
                        copiesDeletions: copiesDeletions, concurrency: concurrency)
                    return (name, mirror)
                }?.elements ?? []
            reader.checkUnique(read.compactMap(\.name), what: "name")
            var mirrors: [Mirror] = []
            for case (let name?, let mirror?) in read {
                if let other = mirrors.first(where: mirror.sharesKeys) {
                    reader.report(
                        about: name, "would write the same keys of the same bucket as the mirror '\(other.name)'")
                }
                mirrors.append(mirror)
            }
            return mirrors
        }

        /// Keys may have these characters, but few do, and the mirror would quietly copy nothing.
        private static func warnOfMistakes(in prefix: Located<String>, _ reader: ConfigurationReader) {
            if prefix.value.utf8.first == UInt8(ascii: "/") {
                reader.report(.warning, about: prefix, "matches only keys that begin with a slash, which is unusual; remove it")
            }
            if prefix.value.utf8.contains(UInt8(ascii: "*")) {
                reader.report(
                    .warning, about: prefix, "has no wildcards, so it matches only keys with a literal '*'; remove it")
            }
        }

        private func sharesKeys(with other: Mirror) -> Bool {
            server.url == other.server.url && toBucket == other.toBucket
                && (prefix.utf8.starts(with: other.prefix.utf8) || other.prefix.utf8.starts(with: prefix.utf8))
        }
    }
}
