import HTTP1Server
import NIOHTTP1

extension HTTPRequest {
    /// Whether a browser may have sent this for a page of another origin, as it does for any image or link.
    var mayBeCrossSite: Bool {
        // No page can set or suppress this field (w3.org/TR/fetch-metadata). `none`: the user has typed the address.
        if let site = headers.first(name: "Sec-Fetch-Site") { return site != "same-origin" && site != "none" }
        // Browsers leave it out for plain HTTP to other names than localhost.
        if let page = headers.first(name: "Origin") ?? headers.first(name: "Referer") {
            let own = "\(isSecure ? "https" : "http")://\(headers.first(name: "Host") ?? "")"
            return page != own && !page.hasPrefix(own + "/")
        }
        // A page can suppress those two, but it cannot send a token without the server's consent.
        let isBrowser = headers.first(name: "User-Agent")?.hasPrefix("Mozilla/") ?? false
        return isBrowser && headers.first(name: "Authorization")?.lowercased().hasPrefix("bearer ") != true
    }
}
