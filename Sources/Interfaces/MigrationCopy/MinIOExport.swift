import Foundation
import Migration
import S3Requests
import SavedFiles

/// The files of `mc admin cluster iam export`, in its zip or unpacked. They hold secret keys, so the zip is read in memory.
struct MinIOExport {
    /// Of the zip, and of each file. A hundred thousand users need less.
    private static let byteCountMax = 64 << 20

    private let path: String
    private var archive: ZipArchive?

    init(_ given: String) throws {
        path = FileManager.default.fileExists(atPath: "\(given)/iam-assets") ? "\(given)/iam-assets" : given
        if (try? FileManager.default.contentsOfDirectory(atPath: path)) != nil { return }
        do { archive = try ZipArchive(SavedFile(given, byteCountMax: Self.byteCountMax).bytes) } catch {
            throw MigrationError("The MinIO export '\(given)' \(error)")
        }
    }

    func entries(of name: String) throws -> [String: [String: Any]] {
        do {
            let text = try SavedFile(bytes: content(of: "\(name).json")).text()
            guard let entries = try? JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: [String: Any]] else {
                throw MigrationError("is not the JSON that `mc admin cluster iam export` writes")
            }
            return entries
        } catch { throw MigrationError("\(name).json of the MinIO export '\(path)' \(error)") }
    }

    private func content(of file: String) throws -> [UInt8] {
        guard let archive else { return try SavedFile("\(path)/\(file)", byteCountMax: Self.byteCountMax).bytes }
        // An export that was edited and packed again may have other folders, or the separators of Windows.
        let found = archive.entries.filter {
            $0.path == file || $0.path.hasSuffix("/\(file)") || $0.path.hasSuffix("\\\(file)")
        }
        guard found.count == 1 else { throw MigrationError(found.isEmpty ? "is missing" : "occurs more than once") }
        return try archive.content(of: found[0], byteCountMax: Self.byteCountMax)
    }
}
