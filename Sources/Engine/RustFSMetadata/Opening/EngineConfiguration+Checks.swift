import Addresses
import ReplicaCore

extension EngineConfiguration {
    /// - Throws: `.invalidConfiguration`, with the property's name.
    func check() throws(MetadataError) {
        try require((1...128).contains(owner.utf8.count), "owner", "must have 1 to 128 bytes")
        try require((1 << 20...1 << 40).contains(cacheByteCount), "cacheByteCount", "must be from 1 MiB to 1 TiB")
        try require((0...1 << 40).contains(reservedByteCount), "reservedByteCount", "must be from 0 to 1 TiB")
        try require((1 << 20...1 << 40).contains(changesByteCountMax), "changesByteCountMax", "must be from 1 MiB to 1 TiB")
        try require(
            (.seconds(3600)...(.seconds(3600 * 87_600))).contains(changesAgeMax), "changesAgeMax",
            "must be from an hour to ten years")
        try require((0...1 << 44).contains(outsideCacheByteCount), "outsideCacheByteCount", "must be from 0 to 16 TiB")
        try require(
            (32 << 20...1 << 40).contains(uploadBufferByteCount), "uploadBufferByteCount", "must be from 32 MiB to 1 TiB")
        let cache = AbsolutePath.of(outsideCacheDirectory).split(separator: "/")
        let others = [paths.keyValue, paths.objectData, paths.log, paths.snapshots].map { $0.split(separator: "/") }
        try require(
            !outsideCacheDirectory.isEmpty && !others.contains { $0.starts(with: cache) || cache.starts(with: $0) },
            "outsideCacheDirectory", "must be a directory of its own")
        try checkStores()
    }

    func checkStores() throws(MetadataError) {
        for (index, store) in stores.enumerated() {
            guard let problem = store.problems(after: stores[..<index]).first else { continue }
            throw .configuration("stores[\(index)].\(problem.property)", problem.message)
        }
    }

    /// What a node of a cluster needs besides.
    func checkedCluster() throws(MetadataError) -> ClusterConfiguration {
        guard let cluster else { throw .configuration("cluster", "is nil, but a replicated engine requires it") }
        try cluster.check()
        return cluster
    }
}

extension ClusterConfiguration {
    fileprivate func check() throws(MetadataError) {
        let ids = nodes.map(\.id)
        try require(
            ids.allSatisfy { (1...UInt64(Int64.max)).contains($0) }, "cluster.nodes", "has an id that is not a positive number")
        try require(Set(ids).count == ids.count, "cluster.nodes", "contains a duplicate id")
        if invitation != nil || advertisedAddress != nil {
            try require(
                nodeID == 0 && nodes.isEmpty && advertisedAddress != nil, "cluster.invitation",
                "requires init(joining:address:security:), without an id or nodes")
        } else {
            try require(ids.contains(nodeID), "cluster.nodeID", "is \(nodeID), which is not among the nodes")
        }
        for (name, property) in [(site, "cluster.site"), (zone, "cluster.zone")] {
            try require(name.map { MemberProfile.isValid(name: $0) } ?? true, property, "must have \(MemberProfile.nameRule)")
        }
        try require(!joins || nodes.count > 1, "cluster.nodes", "must list a member of the cluster to join")
        try checkAddresses()
        if case .secrets(let secrets) = security {
            try require(
                (1...4).contains(secrets.count) && secrets.allSatisfy { (16...256).contains($0.utf8.count) },
                "cluster.security",
                "must have 1 to 4 secrets of 16 to 256 bytes each")
        }
        try require(
            (.milliseconds(100)...(.seconds(600))).contains(requestTimeout), "cluster.requestTimeout",
            "must be from 0.1 to 600 seconds")
        try require(
            (.milliseconds(50)...(.seconds(60))).contains(electionTimeout), "cluster.electionTimeout",
            "must be from 0.05 to 60 seconds")
        try require(
            (.milliseconds(5)...(.seconds(10))).contains(heartbeatInterval), "cluster.heartbeatInterval",
            "must be from 5 milliseconds to 10 seconds")
        try require(
            electionTimeout >= heartbeatInterval * 3, "cluster.electionTimeout",
            "must be at least three times heartbeatInterval, or one late heartbeat could start an election")
        try require(
            (100...1_000_000_000).contains(logEntryCountMax), "cluster.logEntryCountMax", "must be from 100 to 1,000,000,000")
    }

    func checkAddresses() throws(MetadataError) {
        var addresses: [NetworkAddress] = []
        if let advertisedAddress {
            do throws(AddressProblem) { addresses.append(try NetworkAddress(ofPeer: advertisedAddress)) } catch {
                throw .configuration("cluster", "has the address '\(advertisedAddress)', which \(error)")
            }
        }
        for node in nodes {
            let address: NetworkAddress
            do throws(AddressProblem) {
                // The others are told the port of a node that founds a cluster alone, or joins one.
                let mayBeOpen = node.id == nodeID && (joins || nodes.count == 1)
                address =
                    try mayBeOpen ? NetworkAddress(parsing: node.address, emptyHost: nil) : NetworkAddress(ofPeer: node.address)
            } catch { throw .configuration("cluster.nodes", "has the address '\(node.address)', which \(error)") }
            addresses.append(address)
        }
        if let listenAddress {
            do throws(AddressProblem) {
                addresses.append(try NetworkAddress(parsing: listenAddress, emptyHost: "0.0.0.0"))
            } catch {
                throw .configuration("cluster.listenAddress", "is '\(listenAddress)', which \(error)")
            }
            try require(addresses.last?.port != 0, "cluster.listenAddress", "must not use port 0: peers need a fixed port")
        }
        guard security == .none, !allowsInsecurePeers, let exposed = addresses.first(where: { !$0.isLoopback }) else { return }
        throw .configuration(
            "cluster.security",
            "is none, but other machines can reach \(exposed): give all nodes the same secret, or set allowsInsecurePeers if only the nodes can reach that port"
        )
    }
}

private func require(_ condition: Bool, _ property: String, _ problem: String) throws(MetadataError) {
    if !condition { throw .configuration(property, problem) }
}

extension MetadataError {
    static func configuration(_ property: String, _ problem: String) -> MetadataError {
        MetadataError(.invalidConfiguration, "\(property) \(problem)")
    }
}
