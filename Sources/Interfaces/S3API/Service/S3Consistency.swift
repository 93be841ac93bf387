import Authorization
import MetadataState
import NIOHTTP1
import TextFormats

/// How fresh reads of a request must be or of which moment, and when its write is answered: headers of this service beyond S3 (docs/reference/consistency.md).
struct S3Consistency {
    static let prefix = "x-rustfs-"
    static let readHeader = "x-rustfs-read-consistency"
    static let minimumIndexHeader = "x-rustfs-min-index"
    static let writeHeader = "x-rustfs-write-consistency"
    static let appliedIndexHeader: StaticString = "x-rustfs-applied-index"
    static let momentHeader = Moment.parameterName

    var read: ReadOptions
    var write: WriteConsistency
    /// Nil: the newest state.
    var moment: Moment?
    var ifRevision: UInt64?

    /// - Throws: `InvalidArgument` for a value that is none of these.
    init(_ headers: HTTPHeaders, isAnonymous: Bool, defaults: LevelSettings) throws(S3Error) {
        (read, write) = (ReadOptions(defaults.read), defaults.write)
        // Few requests have one.
        guard headers.contains(where: { ASCIICase.hasPrefix($0.name, Self.prefix) }) else { return }
        if let value = headers.first(name: Self.momentHeader) {
            moment = Moment(value)
            guard moment != nil else {
                throw .invalidArgument(
                    "The value must be a time such as 2026-12-24T18:00:00Z, or a log index.", name: Self.momentHeader,
                    value: value)
            }
        }
        if let value = headers.first(name: RevisionHeader.condition) {
            ifRevision = UInt64(value)
            guard ifRevision != nil else {
                throw .invalidArgument(
                    "The value must be a revision, or 0 for no object.", name: RevisionHeader.condition, value: value)
            }
        }
        // Anonymous callers may only opt out of weak defaults.
        if isAnonymous {
            if headers.first(name: Self.writeHeader) == "strong" { write = .strong }
            if headers.first(name: Self.readHeader) == "linearizable" { read.consistency = .linearizable }
            return
        }
        if let value = headers.first(name: Self.readHeader) { read.consistency = try Self.readConsistency(value) }
        if let value = headers.first(name: Self.minimumIndexHeader) {
            guard let index = UInt64(value) else {
                throw .invalidArgument("The value must be a log index.", name: Self.minimumIndexHeader, value: value)
            }
            read.minimumIndex = index
        }
        switch headers.first(name: Self.writeHeader) {
        case nil: break
        case "strong": write = .strong
        case "eventual": write = .eventual
        case .some(let value):
            throw .invalidArgument("The value must be strong or eventual.", name: Self.writeHeader, value: value)
        }
    }

    private static func readConsistency(_ value: String) throws(S3Error) -> ReadLevel {
        switch value {
        case "linearizable": return .linearizable
        case "eventual": return .eventual
        default:
            if value.hasPrefix("bounded="), let bound = UInt64(value.dropFirst("bounded=".count)), bound > 0 {
                return .boundedStaleness(maxStalenessMilliseconds: bound)
            }
            throw .invalidArgument(
                "The value must be linearizable, eventual, or bounded=N with N milliseconds above 0.", name: readHeader,
                value: value)
        }
    }
}
