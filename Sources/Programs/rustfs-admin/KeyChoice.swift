import AdminDocuments
import ArgumentParser
import Backup
import Extraction

/// Which objects of a bucket in a backup a command is about.
struct KeyChoice: ParsableArguments {
    @Option(help: "Only the keys with this prefix.")
    var prefix = ""

    @Option(help: "Only this key.")
    var key: String?

    @Flag(help: "Include noncurrent versions and delete markers.")
    var allVersions = false

    /// The parser keeps only the last value of an option, so the command would report success for a part of what was asked.
    /// It takes a value that begins with a dash only after `=`, so no value is mistaken for an option here.
    func validate() throws {
        let names = CommandLine.arguments.map { String($0.prefix { $0 != "=" }) }.map { $0 == "--path" ? "--from" : $0 }
        for option in ["--from", "--base", "--bucket", "--prefix", "--key", "--to-bucket", "--to-dir", "--account"]
        where names.count(where: { $0 == option }) > 1 {
            throw ValidationError("\(option) can be given only once. Run the command once for each.")
        }
    }

    /// Checks the arguments, before a backup is read.
    func selection(in bucket: BucketArgument) throws(AdminFailure) -> KeySelection {
        let prefix = try bucket.prefix(or: prefix)
        guard let key else { return .prefix(Array(prefix.utf8)) }
        guard prefix.isEmpty, !key.isEmpty else {
            throw .usage("--key needs a whole key, and cannot be combined with a prefix.")
        }
        return .key(Array(key.utf8))
    }
}

extension AdminFailure {
    init(ofExtraction error: any Error) {
        switch error {
        case is ExtractionRefusal: self = .answered(status: 409, .init(code: "Refused", message: "\(error)"))
        case is CancellationError, BackupError.stopped: self = .transferFailed("The command was interrupted.")
        case BackupError.nowhereToUnpack: self = .unreadableFile("\(error)")
        default: self.init(ofTransfer: error)
        }
    }
}
