import Foundation
import Testing

/// Copies the files of an idle store, as a crash at this instant would leave them.
func copyStore(at path: String, to target: String) throws {
    let deadline = ContinuousClock.now + .seconds(120)
    // RocksDB deletes its previous manifest in the background.
    while try FileManager.default.contentsOfDirectory(atPath: path).count(where: { $0.hasPrefix("MANIFEST") }) > 1 {
        try #require(ContinuousClock.now < deadline, "the obsolete manifest was not deleted")
        Thread.sleep(forTimeInterval: 0.01)
    }
    try FileManager.default.copyItem(atPath: path, toPath: target)
}
