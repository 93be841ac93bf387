import FoundationEssentials

/// The values of headers whose names end in `-bin`: base64, sent without padding.
package enum GRPCBinaryHeader {
    package static func encode(_ bytes: [UInt8]) -> String {
        let text = Data(bytes).base64EncodedString()
        return text.hasSuffix("=") ? String(text.prefix { $0 != "=" }) : text
    }

}
