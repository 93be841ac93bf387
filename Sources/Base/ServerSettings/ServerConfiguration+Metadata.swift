import Addresses
import TextFormats

/// The `metadata` section as read: the keys of the specification's section 7.
struct MetadataKeys {
    typealias Replication = ServerConfiguration.Replication

    var engineType: Located<ServerConfiguration.Metadata.EngineType>
    var replication: ReplicationKeys?
    var kvPath: Located<String>
    var indexPath: Located<String>?
    var mxPath: Located<String>
    var changeFeed: ServerConfiguration.ChangeFeed

    init(reading section: ConfigurationSection, dataDirectory: String) {
        engineType = section.value("engine_type", .choice(), default: .local, environment: "RUSTFS_ENGINE_TYPE")
        let read = { (keys: ConfigurationSection) in ReplicationKeys(reading: keys, dataDirectory: dataDirectory) }
        if JoinKeys.isRequested(section) || JoinKeys.hasJoined(dataDirectory) {
            replication = section.section("replication", read) as ReplicationKeys
        } else {
            replication = section.optionalSection("replication", read)
        }
        if let replication, replication.join.isUsed, !engineType.isGiven { engineType.value = .replicated }
        (kvPath, indexPath, mxPath) = section.section("local") { section in
            (
                section.value(
                    "kv_path", .path, default: "\(dataDirectory)/metadata/kv", documentedDefault: "<data_dir>/metadata/kv"),
                section.optional("index_path", .path),
                section.value(
                    "mx_path", .path, default: "\(dataDirectory)/metadata/mx", documentedDefault: "<data_dir>/metadata/mx")
            )
        }
        changeFeed = section.section("change_feed") { section in
            ServerConfiguration.ChangeFeed(
                byteCountMax: section.value("max_bytes", .integer(1_048_576...1_099_511_627_776), default: 268_435_456).value,
                hoursMax: section.value("max_age_hours", .duration(1...87_600, in: .hours), default: 168).value)
        }
    }

    var value: ServerConfiguration.Metadata {
        ServerConfiguration.Metadata(
            engineType: engineType.value, replication: replication?.value,
            local: ServerConfiguration.Local(kvPath: kvPath.value, indexPath: indexPath?.value, mxPath: mxPath.value),
            changeFeed: changeFeed)
    }

    func check(_ reader: ConfigurationReader, otherPaths: [Located<String>]) {
        if engineType.value == .replicated, replication == nil {
            reader.report(about: engineType, "is 'replicated', but the metadata.replication section is missing")
        }
        if engineType.value == .local, let url = replication?.join.url {
            reader.report(about: url, "is set, but \(engineType.key) is 'local'")
        }
        for flag in ["--site", "--zone", "--advertise-address", "--join-ca-file"]
        where replication == nil && reader.flags[flag] != nil {
            reader.report(
                at: .flag(flag), key: nil, "is only for a node of a cluster: add --join, or configure metadata.replication")
        }
        if let indexPath {
            reader.report(.note, about: indexPath, "has no effect: the index lives inside the key-value store (kv_path)")
        }
        replication?.check(reader, isUsed: engineType.value == .replicated)
        let paths = [kvPath, indexPath, mxPath, replication?.logDirectory, replication?.snapshotDirectory].compactMap { $0 }
        reader.checkApart(paths + otherPaths)
    }
}

/// The `metadata.replication` section as read.
struct ReplicationKeys {
    typealias Replication = ServerConfiguration.Replication

    var path: String
    var origin: ConfigurationOrigin
    var nodes: [(id: Located<UInt64>?, address: Located<NetworkAddress>?)]
    var nodesOrigin: ConfigurationOrigin?
    var nodesAreMissing: Bool
    var nodeID: Located<UInt64>?
    var joins: Located<Bool>
    var join: JoinKeys
    var site: String?
    var zone: String?
    var electionTimeout: Located<Int>
    var heartbeatInterval: Located<Int>
    var snapshotIntervalSeconds: Int
    var snapshotRate: Int
    var logEntriesMax: Int
    var logDirectory: Located<String>
    var snapshotDirectory: Located<String>
    var readConsistency: Replication.DefaultReadLevel
    var stalenessMillisecondsMax: Int
    var writeConsistency: Replication.DefaultWriteLevel
    var permissionAgeMillisecondsMax: Int
    var writeQuorum: Replication.WriteQuorum
    var batchSizeMax: Int
    var batchTimeoutMilliseconds: Int
    var requestTimeoutMilliseconds: Int
    var listenAddress: Located<NetworkAddress>?
    var clusterVersionMax: Int?
    var bodies: ServerConfiguration.Bodies
    var security: PeerSecurityKeys

    init(reading section: ConfigurationSection, dataDirectory: String) {
        path = section.path
        origin = section.origin
        let list = section.list("nodes") { node in
            (id: node.required("id", .nodeID), address: node.required("address", .peerAddress))
        }
        nodes = list?.elements ?? []
        nodesOrigin = list?.origin
        nodesAreMissing = !section.has("nodes")
        join = JoinKeys(reading: section, dataDirectory: dataDirectory)
        nodeID =
            join.isUsed
            ? section.optional("node_id", .nodeID, environment: "RUSTFS_NODE_ID")
            : section.required("node_id", .nodeID, environment: "RUSTFS_NODE_ID")
        site = section.optional("site", .placeName, environment: "RUSTFS_SITE", flag: "--site")?.value
        zone = section.optional("zone", .placeName, environment: "RUSTFS_ZONE", flag: "--zone")?.value
        joins = section.value("join", .truth, default: false)
        (
            electionTimeout, heartbeatInterval, snapshotIntervalSeconds, logEntriesMax, logDirectory, snapshotDirectory,
            snapshotRate
        ) =
            section.section("raft") { raft in
                (
                    raft.value("election_timeout_ms", .duration(50...60_000, in: .milliseconds), default: 1000),
                    raft.value("heartbeat_interval_ms", .duration(5...10_000, in: .milliseconds), default: 100),
                    raft.value("snapshot_interval", .duration(1...31_536_000, in: .seconds), default: 3600).value,
                    raft.value("max_log_entries", .integer(100...1_000_000_000), default: 10_000).value,
                    raft.value(
                        "log_dir", .path, default: "\(dataDirectory)/raft/log", documentedDefault: "<data_dir>/raft/log"),
                    raft.value(
                        "snapshot_dir", .path, default: "\(dataDirectory)/raft/snapshot",
                        documentedDefault: "<data_dir>/raft/snapshot"),
                    raft.value("snapshot_rate_mib", .integer(1...100_000), default: 128).value
                )
            }
        readConsistency = section.value("read_consistency", .choice(), default: .linearizable).value
        stalenessMillisecondsMax =
            section.value("max_staleness_ms", .duration(1...3_600_000, in: .milliseconds), default: 1000).value
        writeConsistency = section.value("write_consistency", .choice(), default: .strong).value
        permissionAgeMillisecondsMax =
            section.value("max_permission_age_ms", .duration(0...604_800_000, in: .milliseconds), default: 0).value
        writeQuorum = section.value("write_quorum", .choice(), default: .majority).value
        batchSizeMax = section.value("max_batch_size", .integer(1...10_000), default: 100).value
        batchTimeoutMilliseconds =
            section.value("batch_timeout_ms", .duration(1...10_000, in: .milliseconds), default: 10).value
        requestTimeoutMilliseconds =
            section.value("request_timeout_ms", .duration(100...600_000, in: .milliseconds), default: 10_000).value
        listenAddress = section.optional("listen_address", .listenAddress)
        clusterVersionMax = section.optional("cluster_version_max", .clusterVersion)?.value
        bodies = section.section("bodies") { bodies in
            ServerConfiguration.Bodies(
                repairRateMebibytes: bodies.value("repair_rate_mib", .integer(1...100_000), default: 64).value,
                orphanGraceSeconds: bodies.value("orphan_grace", .duration(1...31_536_000, in: .seconds), default: 3600).value,
                scrubPeriodSeconds: bodies.value("scrub_period", .duration(0...315_360_000, in: .seconds), default: 604_800)
                    .value)
        }
        security = PeerSecurityKeys(reading: section)
    }

    /// Meaningful after a `check` that reported no error.
    var value: Replication {
        Replication(
            nodes: nodes.compactMap { node in
                guard let id = node.id, let address = node.address else { return nil }
                return Replication.Node(id: id.value, address: address.value)
            },
            nodeID: nodeID?.value ?? 0, joins: joins.value, invitation: join.invitation,
            advertisedAddress: join.advertisedAddress(listeningAt: listenAddress?.value), site: site, zone: zone,
            raft: ServerConfiguration.Raft(
                electionTimeoutMilliseconds: electionTimeout.value, heartbeatIntervalMilliseconds: heartbeatInterval.value,
                snapshotIntervalSeconds: snapshotIntervalSeconds, snapshotRateMebibytes: snapshotRate,
                logEntriesMax: logEntriesMax,
                logDirectory: logDirectory.value, snapshotDirectory: snapshotDirectory.value),
            readConsistency: readConsistency, stalenessMillisecondsMax: stalenessMillisecondsMax,
            writeConsistency: writeConsistency, permissionAgeMillisecondsMax: permissionAgeMillisecondsMax,
            writeQuorum: writeQuorum,
            batchSizeMax: batchSizeMax, batchTimeoutMilliseconds: batchTimeoutMilliseconds,
            requestTimeoutMilliseconds: requestTimeoutMilliseconds, listenAddress: listenAddress?.value ?? ownAddress,
            clusterVersionMax: clusterVersionMax, bodies: bodies, security: security.value)
    }

    /// Where its peers reach this node.
    private var ownAddress: NetworkAddress? {
        nodes.first { $0.id?.value == nodeID?.value }?.address?.value ?? join.address?.value
    }

    /// - Parameter isUsed: the engine is replicated, so that there will be peers.
    func check(_ reader: ConfigurationReader, isUsed: Bool) {
        join.check(reader, listeningAt: listenAddress?.value)
        if join.isUsed {
            let message = "must be left out: a node that joins by token gets its id and its peers from the cluster"
            if let nodeID { reader.report(about: nodeID, message) }
            if let nodesOrigin { reader.report(at: nodesOrigin, key: "\(path).nodes", message) }
        } else {
            checkNodes(reader)
        }
        let addresses = nodes.compactMap(\.address) + [listenAddress, join.address].compactMap { $0 }
        security.check(reader, addresses: isUsed ? addresses : [])
        guard electionTimeout.value < 3 * heartbeatInterval.value else { return }
        let blamed = electionTimeout.isGiven ? electionTimeout : heartbeatInterval
        reader.report(
            about: blamed,
            "the election timeout (\(electionTimeout.value) ms) must be at least 3 heartbeat intervals (\(heartbeatInterval.value) ms each), "
                + "or a late heartbeat starts an election")
    }

    private func checkNodes(_ reader: ConfigurationReader) {
        let key = "\(path).nodes"
        guard let nodesOrigin else {
            // A list of the wrong type has been reported already.
            if nodesAreMissing { reader.report(at: origin, key: key, "is missing; list every node with its id and address") }
            return
        }
        guard !nodes.isEmpty else {
            return reader.report(at: nodesOrigin, key: key, "is empty; list every node with its id and address")
        }
        reader.checkUnique(nodes.compactMap(\.id), what: "id")
        reader.checkUnique(nodes.compactMap(\.address), what: "address")
        if let nodeID, !nodes.contains(where: { $0.id?.value == nodeID.value }) {
            let ids = nodes.compactMap { $0.id.map { "\($0.value)" } }.joined(separator: ", ")
            reader.report(about: nodeID, "is \(nodeID.value), which is not among the nodes (\(ids))")
        }
        if joins.value {
            // How many the cluster has is not known here.
            guard nodes.count == 1 else { return }
            reader.report(
                about: joins,
                "is true, but no other node is listed: list the members of the cluster, so that this node can respond to them when it is added"
            )
        } else if nodes.count.isMultiple(of: 2), site == nil {
            reader.report(
                .warning, at: nodesOrigin, key: key,
                "has \(nodes.count) nodes: an even number tolerates no more failures than \(nodes.count - 1)")
        } else if nodes.count == 1 || nodes.count > 5 {
            reader.report(.warning, at: nodesOrigin, key: key, "has \(nodes.count) node(s); clusters are designed for 3 to 5")
        }
    }
}

extension ValueType<Int> {
    /// From `ClusterVersion.oldestServed` on, which this module cannot import.
    fileprivate static var clusterVersion: Self {
        let oldest = 14
        let range = integer(oldest...1_000_000)
        return Self(range.name) { (raw) throws(ValueProblem) in
            if let version = try? integer(Int.min...oldest - 1).parse(raw) {
                throw ValueProblem(
                    "is \(version), but this release serves only from cluster version \(oldest); "
                        + "remove the setting, or set it to \(oldest) to keep a downgrade to 1.0.0 possible")
            }
            return try range.parse(raw)
        }
    }
}
