import Authorization
import CLibXML2
import MetadataState
import S3API
import SharedOperations
import TextFormats

/// A document of a request, with libxml2 as the judge. What we read it reads, with the same elements and the same text; what only it reads
/// is what our rules leave out (`XMLRefusal.unsupported`).
@_cdecl("LLVMFuzzerTestOneInput")
public func fuzzXML(_ data: UnsafePointer<UInt8>, _ count: Int) -> CInt {
    let input = Array(UnsafeBufferPointer(start: data, count: count))
    // Both read UTF-8, whatever the document says of itself: the judge knows encodings in which any byte may be a letter.
    let options =
        XML_PARSE_NOERROR.rawValue | XML_PARSE_NOWARNING.rawValue | XML_PARSE_NONET.rawValue | XML_PARSE_IGNORE_ENC.rawValue
    let document = input.withUnsafeBytes { bytes in
        xmlReadMemory(bytes.bindMemory(to: CChar.self).baseAddress, CInt(bytes.count), nil, nil, CInt(options))
    }
    defer { xmlFreeDoc(document) }
    do throws(XMLRefusal) {
        let root = try XMLReader.read(input)
        guard let document, let judged = xmlDocGetRootElement(document) else {
            preconditionFailure("what libxml2 refuses is not read")
        }
        compare(root, judged)
        _ = (try? CORSConfiguration(root), try? PublicAccessBlock(root), ObjectOwnership(controls: input))
        _ = (
            try? NotificationConfiguration(root), try? NotificationConfiguration(stored: input), try? TagSet(root, of: .object)
        )
        InternalParsers.read(root)
        if let rules = try? LifecycleConfiguration(root) {
            precondition((try? LifecycleConfiguration(document: rules.encode())) == rules, "lifecycle rules are stored whole")
        }
    } catch {
        // libxml2 takes a zero byte behind the root element for the end of the document, and knows UTF-16 and EBCDIC by first bytes.
        let isText = !input.contains(0) && String(validating: input, as: UTF8.self) != nil
        precondition(error == .unsupported || document == nil || !isText, "what libxml2 reads is not malformed")
    }
    return 0
}

/// Calls itself as deep as documents are that have been read.
private func compare(_ element: XMLElement, _ node: UnsafeMutablePointer<xmlNode>) {
    // A prefix that nothing declares stays in the name.
    let name = String(cString: node.pointee.name).split(separator: ":").last.map(String.init)
    precondition(element.name == name, "names are the same")
    var (text, children) = ("", element.children[...])
    var next = node.pointee.children
    while let child = next {
        switch child.pointee.type {
        case XML_TEXT_NODE, XML_CDATA_SECTION_NODE: text += child.pointee.content.map { String(cString: $0) } ?? ""
        case XML_ELEMENT_NODE:
            guard let element = children.popFirst() else { preconditionFailure("there are as many elements") }
            compare(element, child)
        default: break
        }
        next = child.pointee.next
    }
    precondition(children.isEmpty, "there are as many elements")
    precondition(Array(element.text.utf8) == Array(text.utf8), "texts are the same")
}
