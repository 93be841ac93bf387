package import Authorization
package import MetadataState

/// What a client of ListenBucketNotification wants to hear, from the query of its request.
package struct ListenFilter: Sendable {
    private static let bucketCreated = "s3:BucketCreated:*"
    private static let bucketRemoved = "s3:BucketRemoved:*"
    /// MinIO's other kinds of events. None of them happens here, but its clients ask for some by default.
    private static let silentKinds = [
        "ObjectAccessed", "Replication", "ObjectRestore", "ObjectTransition", "Scanner", "LifecycleDelMarkerExpiration",
    ]
    /// MinIO's names for what S3 calls `ObjectTagging`.
    private static let synonyms: [String: Set<ObjectEvent>] = [
        "s3:ObjectCreated:PutTagging": [.tagged], "s3:ObjectCreated:DeleteTagging": [.untagged],
    ]

    private var objectEvents: Set<ObjectEvent> = []
    private var bucketEvents: Set<String> = []
    private let prefix: [UInt8]
    private let suffix: [UInt8]
    /// After so long without an event, the client gets `keepAlive`.
    package let keepAliveSeconds: Int
    /// Clients that send `ping` parse every line, and the others skip blanks.
    package let keepAlive: String

    /// - Throws: `InvalidArgument`.
    package init(_ query: S3Query) throws(S3Error) {
        (prefix, suffix) = (query.bytes("prefix") ?? [], query.bytes("suffix") ?? [])
        let ping = query.string("ping")
        guard let seconds = Int(ping ?? "5"), (1...3600).contains(seconds) else {
            throw .invalidArgument("ping must be a number of seconds from 1 to 3600.", name: "ping", value: ping ?? "")
        }
        keepAliveSeconds = seconds
        keepAlive = ping == nil ? " " : "{\"Records\":null}\n"
        let names = query.items.filter { $0.name == "events" }.map { String(decoding: $0.value ?? [], as: UTF8.self) }
        for name in names {
            if let events = ObjectEvent.patterns[name] ?? Self.synonyms[name] {
                objectEvents.formUnion(events)
            } else if name == Self.bucketCreated || name == Self.bucketRemoved {
                bucketEvents.insert(name)
            } else if !Self.silentKinds.contains(where: { name.hasPrefix("s3:\($0):") }) {
                throw .invalidArgument("A specified event is not supported for notifications.", name: "events", value: name)
            }
        }
        guard !objectEvents.isEmpty || !bucketEvents.isEmpty else {
            throw .invalidArgument(
                "This server emits none of these events: it reports only changes, and nothing about replication or tiers.",
                name: "events", value: names.joined(separator: ","))
        }
    }

    /// - Returns: the name of the event that the client hears the change as; nil: it does not want to hear of it.
    package func eventName(of change: ChangeRecord) -> String? {
        if let event = ObjectEvent(change) {
            let isWanted =
                objectEvents.contains(event) && change.key.starts(with: prefix)
                && change.key.suffix(suffix.count).elementsEqual(suffix)
            return isWanted ? "s3:\(event.rawValue)" : nil
        }
        guard change.kind != .bucketChanged else { return nil }
        let name = change.kind == .bucketCreated ? Self.bucketCreated : Self.bucketRemoved
        return bucketEvents.contains(name) ? name : nil
    }
}
