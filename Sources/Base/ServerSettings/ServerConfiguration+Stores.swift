package import Addresses
import TextFormats

extension ServerConfiguration {
    /// An outside store. The rules for its names are the library's, which the server applies as a `Check`.
    package struct Store: Sendable, Equatable {
        package enum Addressing: String, Sendable, CaseIterable { case path, virtual }

        /// Where it stands in the file, such as `stores[1]`.
        package var path: String
        package var name: String
        package var url: ServiceURL
        package var bucket: String
        package var prefix: String
        package var region: String
        package var addressing: Addressing
        package var credentials: ClientCredentials
        /// PEM; nil: the system's authorities.
        package var authorityFile: String?
        package var storageClass: String?
        package var keepDays: Int
        package var timeoutSeconds: Int

        /// Nil: a problem was reported.
        init?(reading section: ConfigurationSection, _ reader: ConfigurationReader) {
            path = section.path
            let name = section.required("name", .text("name"))
            let url = section.required("url", .s3Endpoint)
            let bucket = section.required("bucket", .text("name"))
            prefix = section.optional("prefix", .text())?.value ?? ""
            region = section.value("region", .region, default: "us-east-1").value
            addressing = section.value("addressing", .choice(), default: Addressing.path).value
            let credentials = ClientCredentials(reading: section, reader)
            let authority = section.optional("ca_file", .path)
            if let authority { reader.checkReadable(authority) }
            authorityFile = authority?.value
            storageClass = section.optional("storage_class", .text("name"))?.value
            keepDays = section.value("keep_days", .duration(1...3650, in: .days), default: 7).value
            timeoutSeconds = section.value("timeout_seconds", .duration(1...600, in: .seconds), default: 30).value
            guard let name, let url, let bucket, let credentials else { return nil }
            (self.name, self.url, self.bucket) = (name.value, url.value, bucket.value)
            self.credentials = credentials
        }
    }
}
