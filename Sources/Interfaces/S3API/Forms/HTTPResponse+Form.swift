import HTTP1Server
import NIOHTTP1
import TextFormats

extension HTTPResponse {
    /// What the sender of a form sees when its file is stored: a page that the form names, a document, or nothing.
    ///
    /// - Parameter stored: the response to the PutObject.
    init(toForm fields: FormFields, of request: S3Request, stored: HTTPResponse) {
        self = stored
        let etag = stored.headers.first(name: "ETag") ?? ""
        if let page = (fields["success_action_redirect"] ?? fields["redirect"]).flatMap(Self.page) {
            let escaped = [request.key, Array(etag.utf8)].map { PathEscape.encode($0, keepingSlashes: false) }
            let query = "bucket=\(request.bucket)&key=\(escaped[0])&etag=\(escaped[1])"
            status = .seeOther
            headers.add(name: "Location", value: "\(page.address)\(page.hasQuery ? "&" : "?")\(query)\(page.fragment)")
            return
        }
        headers.add(name: "Location", value: request.objectAddress)
        switch fields["success_action_status"] {
        case "200": status = .ok
        case "201":
            status = .created
            headers.add(name: "Content-Type", value: "application/xml")
            var document = XMLWriter(root: "PostResponse", hasNamespace: false)
            document.element("Location", request.objectAddress)
            document.element("Bucket", request.bucket)
            document.element("Key", request.key)
            document.element("ETag", etag)
            body = .bytes(document.finish(root: "PostResponse"))
        default: status = .noContent
        }
    }

    /// - Returns: `nil` for what is no address of a page: it is ignored, as on AWS.
    private static func page(_ text: String) -> (address: Substring, hasQuery: Bool, fragment: Substring)? {
        guard ASCIICase.hasPrefix(text, "http://") || ASCIICase.hasPrefix(text, "https://"),
            text.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
        else { return nil }
        let end = text.firstIndex(of: "#") ?? text.endIndex
        return (text[..<end], text[..<end].contains("?"), text[end...])
    }
}
