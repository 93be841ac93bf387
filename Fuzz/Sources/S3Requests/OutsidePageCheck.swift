import Engines
package import TextFormats

/// Lets the fuzz target reach the parser of an outside store's listing, which is internal.
package enum OutsidePageCheck {
    package static func check(_ document: XMLElement, isTruncated: Bool) {
        guard let page = try? OutsidePage(document, root: "root/", prefix: "a") else { return }
        precondition(page.entries.allSatisfy { $0.key.utf8.starts(with: "a".utf8) }, "only requested keys are listed")
        precondition(!isTruncated || !page.isLast, "a page that is cut short does not pass for the last one")
    }
}
