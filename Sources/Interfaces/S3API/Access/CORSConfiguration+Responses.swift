package import Authorization
package import HTTP1Server
package import NIOCore

extension CORSConfiguration {
    /// The document of GetBucketCors, which is also what is stored.
    package func encode() -> ByteBuffer {
        var document = XMLWriter(root: "CORSConfiguration")
        for rule in rules {
            document.open("CORSRule")
            if let id = rule.id { document.element("ID", id) }
            for header in rule.headers { document.element("AllowedHeader", header) }
            for method in rule.methods { document.element("AllowedMethod", method) }
            for origin in rule.origins { document.element("AllowedOrigin", origin) }
            for header in rule.exposedHeaders { document.element("ExposeHeader", header) }
            if let seconds = rule.maxAgeSeconds { document.element("MaxAgeSeconds", seconds) }
            document.close("CORSRule")
        }
        return document.finish(root: "CORSConfiguration")
    }

    /// What a browser is told, if a rule allows the request: the first one that does.
    ///
    /// - Parameter headers: in lower case: those that the page wants to send.
    package func responseHeaders(origin: String, method: String, headers: [String] = []) -> HTTPResponseHeaders? {
        let rule = rules.first { rule in
            rule.methods.contains(method) && rule.origins.contains { Self.matches(origin, $0) }
                && headers.allSatisfy { header in rule.headers.contains { Self.matches(header, $0) } }
        }
        guard let rule else { return nil }
        let allowsAll = rule.origins.contains("*")
        var response = HTTPResponseHeaders()
        response.add(name: "Access-Control-Allow-Origin", value: allowsAll ? "*" : origin)
        if !allowsAll { response.add(name: "Access-Control-Allow-Credentials", value: "true") }
        response.add(name: "Access-Control-Allow-Methods", value: rule.methods.joined(separator: ", "))
        if !headers.isEmpty { response.add(name: "Access-Control-Allow-Headers", value: headers.joined(separator: ", ")) }
        if !rule.exposedHeaders.isEmpty {
            response.add(name: "Access-Control-Expose-Headers", value: rule.exposedHeaders.joined(separator: ", "))
        }
        if let seconds = rule.maxAgeSeconds { response.add(name: "Access-Control-Max-Age", value: "\(seconds)") }
        return response
    }

    private static func matches(_ text: String, _ pattern: String) -> Bool {
        let (text, pattern) = (text.utf8, pattern.utf8)
        guard let star = pattern.firstIndex(of: UInt8(ascii: "*")) else { return text.elementsEqual(pattern) }
        let (start, end) = (pattern[..<star], pattern[pattern.index(after: star)...])
        return text.count >= start.count + end.count && text.starts(with: start) && text.suffix(end.count).elementsEqual(end)
    }
}
