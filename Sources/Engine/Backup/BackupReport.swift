import Checksum
package import FileAccess
import Foundation
package import KeyValueStore
package import MetadataState
import TextFormats

/// What people and programs are told of a backup file: the one answer of every command that looks at one.
///
/// Its encoding is a document of the administration interface, whose members are those of docs/reference/backup.md.
package struct BackupReport: Encodable, Hashable, Sendable {
    package struct OutsideStore: Encodable, Hashable, Sendable {
        package let name: String
        package let id: String
        package let bodies: UInt64
        package let bodyBytes: UInt64
    }

    package struct Base: Encodable, Hashable, Sendable {
        package let fingerprint: String
        package let created: String
        package let index: UInt64
        package let verified: Bool
    }

    /// A key that the state needs, and that was tested.
    package struct Key: Encodable, Hashable, Sendable {
        package let name: String
        package let use: String
        /// Nil if it was found.
        package let problem: String?

        package init(name: String, use: String, problem: String?) { (self.name, self.use, self.problem) = (name, use, problem) }
    }

    package typealias StateReader = (MetadataReader<RocksDBSnapshot>) throws(MetadataReadError) -> Void

    private static let nameWidth = 10

    package let path: String
    /// The digest of the file, in hexadecimal digits.
    package let id: String
    package let formatVersion: UInt32
    /// Of the whole file.
    package let bytes: UInt64
    /// ISO 8601, UTC.
    package let created: String
    package let program: String
    /// A text, because JSON's numbers are not safe beyond 2^53. Nil, as are the next two: the file was taken of a single node.
    package let clusterId: String?
    package let clusterVersion: UInt32?
    package let term: UInt64?
    package let index: UInt64
    package let digest: String
    package let schemaVersion: UInt32
    package let buckets: UInt64
    package let objects: UInt64
    package let versions: UInt64
    package let objectBytes: UInt64
    package let bodies: UInt64
    package let bodyBytes: UInt64
    package let withData: Bool
    package let selfContained: Bool
    package let bodiesInFile: UInt64
    /// Nil if the file cannot be the base of a differential backup.
    package let fingerprint: String?
    /// Nil unless the backup is differential.
    package let base: Base?
    /// The stores that the state uses. Nil if there are none, as are the next two.
    package let outsideStores: [OutsideStore]?
    package let lineage: String?
    package let claim: String?
    /// Whether the file has the generated master key. Nil if the state needs none but those in the configuration.
    package let carriesMasterKey: Bool?
    package let masterKeyOpensWith: [String]?
    /// Nil unless they were tested.
    package var keys: [Key]?
    package let storeFiles: Int
    package let storeBytes: UInt64
    /// Whether all of the file was read, and has passed the checks of a restore.
    package let verified: Bool

    package init(_ file: BackupFile, isVerified: Bool, withBase: Bool = true) {
        let header = file.header
        path = file.path
        id = file.end.id
        formatVersion = header.formatVersion
        bytes = header.fileByteCount
        created = Self.date(header.created)
        program = header.program
        clusterId = header.cluster.map { "\($0.id)" }
        clusterVersion = header.cluster?.version
        term = header.cluster?.term
        index = header.index
        digest = header.digest.hexadecimal
        schemaVersion = header.schemaVersion
        buckets = header.figures.buckets
        objects = header.figures.objects
        versions = header.figures.versions
        objectBytes = header.figures.bytes
        bodies = header.figures.bodies
        bodyBytes = header.figures.bodyBytes
        withData = header.hasBodies
        selfContained = header.isSelfContained
        bodiesInFile = header.bodyCount
        fingerprint = header.obstacleAsBase == nil ? header.fingerprint.hexadecimal : nil
        base = header.base.map {
            Base(
                fingerprint: $0.fingerprint.hexadecimal, created: Self.date($0.created), index: $0.index,
                verified: isVerified && withBase)
        }
        outsideStores = header.outside?.stores.map {
            OutsideStore(name: $0.name, id: "\($0.id)", bodies: $0.bodies.count, bodyBytes: $0.bodies.bytes)
        }
        lineage = header.outside.map { "\($0.lineage)" }
        claim = header.outside?.claim
        carriesMasterKey = header.carriesMasterKey
        masterKeyOpensWith = header.masterKeySeals
        storeFiles = header.files.count
        storeBytes = header.storeByteCount
        verified = isVerified
    }

    /// Makes the checks of a restore, and changes nothing. Blocks for as long as it takes to read it.
    ///
    /// - Parameters:
    ///   - path: absolute, so that what is said of it can be understood elsewhere.
    ///   - isQuick: only its beginning and its end are read, not what is between.
    ///   - temporaryDirectory: where the file's store is unpacked meanwhile; nil: `TMPDIR` or /tmp, or else beside the file.
    /// - Throws: `.foreign`, `.unknownVersion`, `.newerState`, `.unknownSchema`, `.cutShort`, `.damaged`: the file is at fault; `.fileSystem`: it
    ///   cannot be read; `.nowhereToUnpack`.
    package init(
        inspecting path: String, isQuick: Bool, temporaryDirectory: String? = nil,
        fileSystem: any FileSystem = POSIXFileSystem()
    ) throws(BackupError) {
        let opened = try OpenedBackup(opening: path, fileSystem: fileSystem)
        try self.init(
            inspecting: opened, base: nil, isQuick: isQuick, temporaryDirectory: temporaryDirectory, fileSystem: fileSystem)
    }

    /// The same for a backup from anywhere, and its base if one is given. With a feed, it must not be called from a task.
    package init(
        inspecting file: OpenedBackup, base full: OpenedBackup?, isQuick: Bool, temporaryDirectory: String?,
        fileSystem: any FileSystem = POSIXFileSystem(), read: StateReader = { _ in }
    ) throws(BackupError) {
        if full != nil { try file.requirePair(with: full) }
        if !isQuick {
            var usual = [ProcessInfo.processInfo.environment["TMPDIR"] ?? "/tmp"]
            if !file.isFeed { usual.append(URL(fileURLWithPath: file.path).deletingLastPathComponent().path) }
            try file.rehearseRestore(base: full, in: temporaryDirectory.map { [$0] } ?? usual, fileSystem, read: read)
        }
        self.init(file.summary, isVerified: !isQuick, withBase: full != nil)
    }

    package var lacksKey: Bool { keys?.contains { $0.problem != nil } == true }

    /// - Parameter seals: as `BackupHeader.masterKeySeals`.
    package static func masterKeyNotice(seals: [String]?) -> String {
        seals.map {
            "the file has the master key, which opens with the \($0.joined(separator: " or the ")) from the time of the backup"
        }
            ?? "the file lacks the master key, so it does not count as a good backup. Keep a copy of master.key, or set your own root keys or an admin token"
    }

    static func date(_ milliseconds: UInt64) -> String {
        ISODate.text(seconds: Int64(milliseconds / 1000))
    }

    /// For people: a name and what it is on each line.
    package var lines: [String] {
        let origin = clusterId.map { "cluster \($0) (version \(clusterVersion ?? 0))" } ?? "a single node"
        let term = term.map { " of term \($0)" } ?? ""
        let place = withData ? (base == nil ? "in the file" : "in the file or its base") : "not in the file"
        var rows: [(String, String)] = [
            ("file", "\(path), \(bytes) bytes, format \(formatVersion)"),
            ("id", id),
            ("created", "\(created) by \(program)"),
            ("of", origin),
            ("index", "\(index)\(term)"),
            ("digest", "\(digest), schema \(schemaVersion)"),
            ("content", "\(buckets) buckets, \(objects) objects, \(versions) versions (\(objectBytes) bytes)"),
            ("bodies", bodies == 0 ? "none" : "\(bodies) (\(bodyBytes) bytes), \(place)"),
        ]
        for store in outsideStores ?? [] {
            let count = store.bodies == 1 ? "1 body" : "\(store.bodies) bodies"
            rows.append(
                (
                    "outside",
                    "\(count) (\(store.bodyBytes) bytes) in \(store.name), \(selfContained ? place : "not in the file")"
                ))
        }
        if let lineage { rows.append(("lineage", lineage)) }
        if !selfContained, outsideStores?.contains(where: { $0.bodies > 0 }) == true {
            rows.append(("claim", claim ?? "none, so the file may become unusable after keep_days"))
        }
        if let base {
            rows.append(("kind", "differential, with \(bodiesInFile) of the bodies"))
            rows.append(("base", "created \(base.created), fingerprint \(base.fingerprint)"))
        } else if let fingerprint {
            rows.append(("kind", "full, fingerprint \(fingerprint)"))
        }
        if carriesMasterKey != nil { rows.append(("keys", Self.masterKeyNotice(seals: masterKeyOpensWith))) }
        for key in keys ?? [] {
            rows.append(
                (key.problem == nil ? "key found" : "no key", "\(key.name), for \(key.use). \(key.problem ?? "It fits.")"))
        }
        if keys == [] { rows.append(("keys", "the file needs none")) }
        let scope = base.map { $0.verified ? ", also in the base" : ", but the base was not read (pass --base)" } ?? ""
        rows += [
            ("store", "\(storeFiles) files (\(storeBytes) bytes)"),
            ("checked", verified ? "all checksums match\(scope)" : "beginning and end only"),
        ]
        return rows.map { name, text in name + String(repeating: " ", count: Self.nameWidth - name.count) + text }
    }
}
