import BodyCore
import BodyIdentity
import BodyReplication
import MetadataState
import NIOCore
import Raft
import ReplicaCore

/// The keeper, which sees to it that a node has the bodies that its state refers to, and no others: it takes the steps of the node's ledger.
extension SimulatedBodies {

    func perform(_ work: BodyWork, _ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        switch work {
        case .took(let stream): ownStoreTook(stream, node, process)
        case .receive(let key): receiveNext(key, node, process)
        case .serve(let message, let peer): serve(message, to: peer, node, process)
        case .delete(let ids): try delete(ids, node)
        case .kept(let result):
            process.bodies?.ledger.finished(result, at: node.clockReading(at: now))
            try takeStep(node, process)
        case .store(let body):
            put(body, node)
            simulation.statistics.fetchCount += 1
            process.bodies?.fetched.append(body.id)
            simulation.schedule(
                .body(.fetchNext), on: node,
                after: simulation.diskDelay(node, 20...1_000) + (isHealing ? 0 : times.repair) * 1_000)
        case .fetchNext: fetchNext(node, process)
        case .refer(let upload, let holders):
            clients.workload.clients[upload.client] = .idle
            let body = StoredBody(id: upload.id, length: upload.length)
            clients.write(upload.action, upload.client, node, (body, holders.map(\.rawValue)))
        }
    }

    // MARK: The keeper

    /// There may be something to do.
    func wakeKeeper(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        guard let bodies = process.bodies, !bodies.isKeeping, !process.pipeline.isBlocked, node.cluster != nil else { return }
        try takeStep(node, process)
    }

    private func takeStep(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        if process.replica.local.topology.profile(of: node.id).role == .reader { process.bodies?.ledger.becomeReader() }
        let step = process.bodies?.ledger.nextStep(at: node.clockReading(at: now))
        process.bodies?.isKeeping = step != nil
        if let step, let result = try perform(step, node, process), node.process === process { end(result, node) }
    }

    /// The result of a step is there after a while.
    private func end(_ result: BodyStepResult, _ node: SimulatedNode) {
        simulation.schedule(.body(.kept(result)), on: node, after: simulation.diskDelay(node, 20...1_000))
    }

    /// - Returns: nil: the end of the step is told later.
    private func perform(
        _ step: BodyStep, _ node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) -> BodyStepResult? {
        switch step {
        case .report(let report): try simulation.feed(.bodies(report), to: node)
        case .findFiles(let bodies): return .missing(bodies.filter { node.bodies[$0.id] == nil })
        case .findReferences(let ids, .fetch):
            return .lengths(zip(ids, try lengths(of: ids, on: node)).map { isLost($0, on: node) ? nil : $1 })
        case .findReferences(let ids, _): return .lengths(try lengths(of: ids, on: node))
        case .delete(let ids): try delete(ids, node)
        case .verify(let body):
            guard let file = node.bodies[body.id] else { return .missing([body]) }
            if file.isDamaged { process.bodies?.ledger.addDamaged(body) }
        case .listReferences(let last):
            let bodies = try references(on: node).filter { body in last.map { body.id > $0 } ?? true }
            return .references(Array(bodies.filter { !isLost($0.id, on: node) }.prefix(8)), process.machine.appliedIndex)
        case .listOrphans(let isFirst):
            if isFirst { return .moreFiles(examinedCount: node.bodies.count) }
            try delete(node.bodies.keys.sorted().filter { hasMovedOut($0, on: node) }, node)
            let files = node.bodies.keys.sorted().filter { !hasMovedOut($0, on: node) }
            // The scrub has been round, too.
            for id in files where node.bodies[id]?.isDamaged == true { process.bodies?.ledger.suspect(id) }
            return .orphans(zip(files, try lengths(of: files, on: node)).filter { $0.1 == nil }.map(\.0), isRestoring: false)
        case .abandon(let ids):
            simulation.statistics.abandonCount += ids.count
            clients.write(.abandon(ids), clients.workload.clients.count + SimulatedClients.keeperClient + node.number, node)
            return nil
        case .fetch(let bodies):
            if node.isDiskFull || !BodyPeers(process.replica.local).keepsBodies { return .noSpace }
            process.bodies?.unfetched = bodies
            process.bodies?.fetched = []
            fetchNext(node, process)
            return nil
        }
        return .done
    }

    /// The operation has an outcome, whatever it is: what was not deleted is found again.
    func abandoned(_ node: SimulatedNode) { if node.process?.bodies != nil { end(.done, node) } }

    // MARK: Fetching

    private func fetchNext(_ node: SimulatedNode, _ process: NodeProcess) {
        guard let body = process.bodies?.unfetched.popLast() else { return end(.stored(process.bodies?.fetched ?? []), node) }
        fetchPiece(of: body, at: 0, from: nil, node, process)
    }

    private func fetchPiece(
        of body: StoredBody, at offset: UInt64, from peer: NodeID?, _ node: SimulatedNode, _ process: NodeProcess
    ) {
        let peers = BodyPeers(process.replica.local)
        let isLeft = offset == 0 && peers.leavesImport(of: body.id) { reaches($0, from: node) }
        let isNearOnly = isLeft && process.bodies?.ledger.awaitsImport(of: body.id, at: node.clockReading(at: now)) == true
        let asked = peers.sources(isNearOnly: isNearOnly) { $0.shuffled(using: &random) }.asked(
            first: peer, last: process.bodies?.silentPeers ?? [])
        process.bodies?.fetch = SimulatedFetch(body: body, offset: offset, peers: asked)
        askNext(node, process)
    }

    private func askNext(_ node: SimulatedNode, _ process: NodeProcess) {
        while var fetch = process.bodies?.fetch, !fetch.peers.isEmpty, let number = process.bodies?.nextNumber() {
            let peer = fetch.peers.removeFirst()
            fetch.request = (number, peer, node.clockReading(at: now).adding(milliseconds: times.readMilliseconds))
            process.bodies?.fetch = fetch
            let count = UInt32(min(2 * BodyTimes.pieceByteCount, fetch.body.length - fetch.offset))
            if send(.read(request: number, fetch.body.id, offset: fetch.offset, byteCount: count), to: peer, from: node) {
                return
            }
        }
        process.bodies?.fetch = nil
        fetchNext(node, process)
    }

    func fetchFailed(_ request: UInt64, _ node: SimulatedNode, _ process: NodeProcess) {
        if process.bodies?.fetch?.request?.number == request { askNext(node, process) }
    }

    func fetched(_ answer: BodyBytes, _ node: SimulatedNode, _ process: NodeProcess) {
        guard let fetch = process.bodies?.fetch, let request = fetch.request, request.number == answer.request else { return }
        let offset = fetch.offset + UInt64(answer.bytes.readableBytes)
        if offset < fetch.body.length { return fetchPiece(of: fetch.body, at: offset, from: request.peer, node, process) }
        process.bodies?.fetch = nil
        simulation.schedule(.body(.store(fetch.body)), on: node, after: simulation.diskDelay(node, 20...1_000))
    }
}
