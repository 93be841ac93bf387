package import Addresses

extension ServerConfiguration {
    /// Another S3 server, and how to reach it.
    package struct OtherServer: Sendable, Equatable {
        package var url: ServiceURL
        package var region: String
        package var credentials: ClientCredentials
        /// PEM; nil: the system's authorities.
        package var authorityFile: String?

        /// Nil: a problem was reported.
        init?(reading section: ConfigurationSection, _ reader: ConfigurationReader) {
            let url = section.required("url", .s3Endpoint)
            region = section.value("region", .region, default: "us-east-1").value
            let credentials = ClientCredentials(reading: section, reader)
            let authority = section.optional("ca_file", .path)
            if let authority { reader.checkReadable(authority) }
            authorityFile = authority?.value
            guard let url, let credentials else { return nil }
            (self.url, self.credentials) = (url.value, credentials)
        }
    }

    /// The S3 server that still has objects of some buckets.
    package struct ReadThrough: Sendable, Equatable {
        package var server: OtherServer
        package var buckets: Set<String>

        /// Nil: a problem was reported.
        init?(reading section: ConfigurationSection, _ reader: ConfigurationReader) {
            let server = OtherServer(reading: section, reader)
            buckets = Set(section.values("buckets", .text("name")).map(\.value))
            if buckets.isEmpty { reader.report(at: section.origin, key: "\(section.path).buckets", "must name a bucket") }
            guard let server else { return nil }
            self.server = server
        }
    }
}

extension ValueType<ServiceURL> {
    static var s3Endpoint: Self {
        Self("URL") { (raw) throws(ValueProblem) in
            do throws(AddressProblem) { return try ServiceURL(s3Endpoint: raw.text) } catch { throw ValueProblem("\(error)") }
        }
    }
}
