import CMemoryFile
import FoundationEssentials
import Glibc
import TextFormats

extension SavedFile {
    /// The text of a file in UTF-8, or in UTF-16 with a byte order mark. The mark is left out.
    ///
    /// Foundation reads only regular files, and has no size limit. So it gets the bytes as a file in memory, which keeps secrets off
    /// the disk. Unsafe are the calls of the system: they get a name that ends, and as many bytes as there are.
    package func text() throws(Problem) -> String {
        // Foundation would take UTF-16 without a mark for UTF-8, which changes a secret. It also crashes on the bytes 00 00 00 FE.
        guard !bytes.prefix(2).contains(0) else { throw notText }
        let copy = unsafe memfd_create("text", MFD_CLOEXEC)
        defer { if copy >= 0 { close(copy) } }
        guard copy >= 0, unsafe write(copy, bytes, bytes.count) == bytes.count else {
            throw Problem(description: "cannot be read: \(Self.systemReason)")
        }
        var encoding = String.Encoding.utf8
        do { return try String(contentsOfFile: "/proc/self/fd/\(copy)", usedEncoding: &encoding) } catch {
            if (error as? CocoaError)?.code == .fileReadCorruptFile { throw notText }
            throw Problem(description: "cannot be read: /proc is not mounted, or the process has too many open files")
        }
    }

    /// Names the first byte that is not UTF-8, unless the whole file has another encoding.
    private var notText: Problem {
        let validCount = zip(bytes, String(decoding: bytes, as: UTF8.self).utf8).prefix { $0 == $1 && $0 != 0 }.count
        let place = validCount > 1 ? TextPlace(offset: validCount, in: bytes) : nil
        return Problem(description: "is not UTF-8 text\(place.map { " (\($0))" } ?? ""); save it as UTF-8", place: place)
    }
}
