import Crypto
package import MetadataState
import TextFormats

/// Where a key goes below a directory. No key has a path that leaves it, and no two keys have the same path.
package struct RelativePath: Equatable, Sendable {
    /// Of one name, on Linux's file systems.
    private static let nameByteCountMax = 255
    private static let partialPrefix = ".rustfs-extract-"

    package let folders: [String]
    /// Nil for a key that ends in a slash, which stands for a folder.
    package let file: String?

    /// - Parameter suffix: for the name of a noncurrent version.
    package init(_ key: ObjectKey, suffix: String = "") throws(ExtractionRefusal) {
        var names = key.bytes.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false).map { Array($0) }
        let isFolder = names.last == []
        if isFolder { names.removeLast() } else { names[names.count - 1] += suffix.utf8 }
        for name in names {
            let fault: String? =
                switch name {
                case []: "begins with a slash, or has two in a row"
                case Array(".".utf8), Array("..".utf8): "has '.' or '..' as a name"
                case _ where name.contains(0): "has a zero byte"
                case _ where name.count > Self.nameByteCountMax: "has a name of over \(Self.nameByteCountMax) bytes"
                case _ where name.starts(with: Self.partialPrefix.utf8): "has a name that is reserved for unfinished files"
                default: nil
                }
            if let fault { throw ExtractionRefusal("its key \(fault), so it cannot be a file. Extract it into a bucket") }
        }
        let texts = names.map { String(decoding: $0, as: UTF8.self) }
        (folders, file) = isFolder ? (texts, nil) : (texts.dropLast(), texts.last)
    }

    /// The same in every run, so that one removes what a crash has left.
    var partialName: String {
        Self.partialPrefix
            + String(decoding: Hexadecimal.encode(SHA256.hash(data: Array((file ?? "").utf8)).prefix(8)), as: UTF8.self)
    }
}
