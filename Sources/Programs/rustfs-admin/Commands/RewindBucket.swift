import AdminDocuments
import ArgumentParser
import NIOHTTP1
import TextFormats

struct RewindBucket: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "rewind", abstract: "Return objects to their state at an earlier point in time.",
        discussion: """
            Without --yes, the command only shows what it would do. The bucket must be versioned.

            Old versions are restored as new versions, and objects that did not exist at that time get a delete marker, so a \
            rewind can be undone. Concurrent writes are kept. If the command is interrupted, run it again to finish the \
            remaining keys.
            """)

    @OptionGroup var connection: ConnectionOptions

    @Option(help: "The bucket: its name, or s3://name/prefix.")
    var bucket: BucketArgument

    @Option(help: "Rewind only keys with this prefix.")
    var prefix = ""

    @Option(help: ArgumentHelp("A time like 2026-12-24T18:00:00Z, or a log index.", valueName: "time"))
    var to: String

    @Flag(help: "Apply the changes.")
    var yes = false

    @Flag(help: "Show every key instead of a sample of each kind.")
    var allKeys = false

    /// A large object may take long.
    private static let secondsDefault = 24 * 3600
    /// One each second, while the cluster elects a leader or a node starts.
    private static let repetitionCountMax = 30
    private static let keysShownMax = 10

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        guard !WrittenTime.lacksZone(to) else {
            throw .usage("'\(to)' has no time zone; add Z for UTC, or an offset like +01:00.")
        }
        let prefix = try bucket.prefix(or: prefix)
        var rewind = Rewind(bucket: bucket.name, prefix: prefix, to: to, isDone: yes)
        var request = RewindRequest(bucket: bucket.name, prefix: prefix, to: to, index: nil, after: nil, perform: false)
        if yes {
            // The index first, by a request that changes nothing: only with it can one whose answer was lost be repeated.
            request.index = try await ask(request, client).index
            request.perform = true
        }
        repeat {
            let page = try await ask(request, client)
            rewind.add(page, keysShownMax: allKeys ? .max : Self.keysShownMax)
            (request.index, request.after) = (page.index, page.next)
            Console.redraw(rewind.progress)
        } while request.after != nil
        Console.redraw("")
        connection.output.show(json: AdminJSON.encode(rewind), lines: rewind.lines)
    }

    /// Once it has begun, the same part can be asked for again, whatever has become of the first request.
    private func ask(_ request: RewindRequest, _ client: AdminClient) async throws(AdminFailure) -> RewindDocument {
        var repetitionCount = 0
        while true {
            do throws(AdminFailure) {
                let bytes = try await client.ask(
                    .POST, "/buckets/rewind", body: AdminJSON.encode(request), seconds: seconds(otherwise: Self.secondsDefault))
                return try AdminClient.decode(RewindDocument.self, bytes)
            } catch {
                let mayPass = error.exitCode == .unavailable || error.exitCode == .unknownOutcome
                guard request.index != nil, mayPass, repetitionCount < Self.repetitionCountMax else { throw error }
                repetitionCount += 1
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }
}

/// What has been done so far, or would be.
private struct Rewind: Encodable {
    struct Sum: Encodable {
        var keys = 0
        var bytes: UInt64 = 0
    }

    var bucket: String
    var prefix: String
    var to: String
    var isDone: Bool
    /// Where the log was before.
    var index: UInt64 = 0
    var bringBack = Sum()
    var replace = Sum()
    var remove = Sum()
    var writtenMeanwhile = Sum()
    var unknown = Sum()
    var mayLackKeys: Bool?
    /// Some of each kind, or all.
    var keys: [RewindDocument.Key] = []

    private static func amount(_ outcome: RewindDocument.Outcome) -> WritableKeyPath<Rewind, Sum> {
        switch outcome {
        case .bringBack: \.bringBack
        case .replace: \.replace
        case .remove: \.remove
        case .writtenMeanwhile: \.writtenMeanwhile
        case .unknown: \.unknown
        }
    }

    mutating func add(_ page: RewindDocument, keysShownMax: Int) {
        index = page.index
        mayLackKeys = mayLackKeys ?? page.mayLackKeys
        for key in page.keys {
            let amount = Self.amount(key.outcome)
            self[keyPath: amount].keys += 1
            self[keyPath: amount].bytes &+= key.bytes
            if self[keyPath: amount].keys <= keysShownMax { keys.append(key) }
        }
    }

    var progress: String {
        let bytes = bringBack.bytes &+ replace.bytes
        return "\(bringBack.keys) to bring back, \(replace.keys) to replace, \(remove.keys) to remove, \(Amount.bytes(bytes))"
    }

    var lines: [String] {
        var amounts = TextTable([("WHAT", .left), ("KEYS", .right), ("BYTES", .right)])
        var shown = TextTable([("WHAT", .left), ("BYTES", .right), ("KEY", .left)])
        for outcome in RewindDocument.Outcome.allCases {
            let amount = self[keyPath: Self.amount(outcome)]
            guard amount.keys > 0 || outcome.isChange else { continue }
            amounts.add([outcome.text, "\(amount.keys)", Amount.bytes(amount.bytes)])
            for key in keys where key.outcome == outcome {
                shown.add([outcome.text, Amount.bytes(key.bytes), AccessValue.text(key.key).cell])
            }
        }
        let undoing = "rustfs-admin bucket rewind --bucket \(bucket) --prefix \(prefix.shellWord) --to \(index) --yes"
        let changeCount = bringBack.keys + replace.keys + remove.keys
        let end =
            if changeCount == 0 {
                unknown.keys == 0 && mayLackKeys == nil ? "There is nothing to do." : "Nothing can be rewound."
            } else if isDone {
                "The rewind is complete. To undo it: \(undoing)"
            } else {
                "Nothing was changed. Add --yes to apply the changes."
            }
        let keyCount = changeCount + writtenMeanwhile.keys + unknown.keys
        let more = keys.count < keyCount ? ["… and \(keyCount - keys.count) more: --all-keys shows them."] : []
        var notes = [""]
        if unknown.keys > 0 { notes.append("Keys whose state at that point is unknown stay as they are.") }
        if mayLackKeys != nil {
            notes.append("More objects may have existed then. Their versions and names are gone, so only a backup has them.")
        }
        notes.append(end)
        return amounts.lines + (keys.isEmpty ? [] : [""] + shown.lines + more) + notes
    }
}

extension RewindDocument.Outcome {
    fileprivate var text: String {
        switch self {
        case .bringBack: "bring back"
        case .replace: "replace"
        case .remove: "remove"
        case .writtenMeanwhile: "written meanwhile, kept"
        case .unknown: "unknown, kept"
        }
    }

    fileprivate var isChange: Bool { self != .writtenMeanwhile && self != .unknown }
}
