/// Lets the fuzz target reach decoders that are internal to this module.
package enum InternalRecords {
    package static func check(_ bytes: [UInt8]) {
        if case .link(let link)? = try? StoredManifest.decode(bytes.span.bytes) { precondition(link.encode() == bytes) }
        _ = try? RequestRecord.decodeHead(bytes.span.bytes)
        if let page = try? SessionPage.decode(bytes.span.bytes) { _ = try? RecentCalls([page]) }
    }
}
