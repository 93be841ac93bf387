import BodyIdentity
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// The clients, their calls, and the history that must be linearizable.
final class SimulatedClients: SimulationPart {
    /// Client numbers from this one on belong to the nodes' own tasks.
    static let keeperClient = 1_000

    var workload: Workload
    /// How long calls wait. Nil: each draws a time.
    var patienceMilliseconds: UInt64?

    init(_ simulation: Simulation, random: SeededRandom) {
        workload = Workload(clientCount: simulation.settings.clientCount, settings: simulation.settings, random: random)
        super.init(simulation)
    }

    // MARK: Calling

    func resumeClients() {
        workload.isStopping = false
        for client in workload.clients.indices { simulation.schedule(.client(client), after: 1_000) }
    }

    func clientTurn(_ client: Int) {
        guard case .idle = workload.clients[client] else { return }
        guard !workload.isStopping else { return }
        guard let node = drawNode(), let action = workload.nextAction(of: client) else {
            return scheduleTurn(client, 20_000)
        }
        if let controlled = simulation.controls.drawControlled(on: node) {
            write(controlled, client, node)
        } else if workload.isStaging, simulation.bodies.random.chance(1, in: 3) {
            let put = Action.put(PromotionDrill.staged, value: 0, condition: .none)
            if !simulation.bodies.beginUpload(put, of: client, node) { scheduleTurn(client, 20_000) }
        } else if workload.isSetUp, workload.random.chance(1, in: 16) {
            write(drawSideChange(on: node), client, node)
        } else if action.isRead {
            read(action, client, node)
        } else if settings.hasBodies, action.putsBody, simulation.bodies.random.chance(1, in: 2) {
            if !simulation.bodies.beginUpload(action, of: client, node) { scheduleTurn(client, 20_000) }
        } else {
            write(action, client, node)
        }
    }

    /// Many clients write through one node, each once: what a leader that is being cut off appends and nobody else hears of.
    func burst(on node: SimulatedNode, count: Int) {
        guard node.isUp, node.cluster != nil, workload.isSetUp, !workload.isStopping else { return }
        for number in 0..<count {
            write(.putEventually(key: "burst\(number % 4)"), workload.clients.count + number, node)
        }
    }

    private func scheduleTurn(_ client: Int, _ delayMax: Int) {
        simulation.schedule(.client(client), after: UInt64(workload.random.next(in: 500...delayMax)))
    }

    /// Mostly any node that is up, often the one that leads.
    private func drawNode() -> SimulatedNode? {
        // When all is well they know who is a member.
        let known = isHealing ? simulation.healthyMembers : nodes
        let candidates = known.filter { $0.isUp && $0.cluster != nil }
        if workload.random.chance(1, in: 3), let leader = simulation.leader() { return leader }
        return candidates.randomElement(using: &workload.random)
    }

    private func begin(_ call: Workload.Call) -> RequestToken {
        simulation.tokenCount += 1
        workload.calls[simulation.tokenCount] = call
        if workload.clients.indices.contains(call.client) { workload.clients[call.client] = .waits(simulation.tokenCount) }
        return RequestToken(simulation.tokenCount)
    }

    private func deadline(_ node: SimulatedNode) -> ClockReading {
        node.clockReading(at: now).adding(
            milliseconds: patienceMilliseconds ?? UInt64(workload.random.pick([150, 500, 1_500])))
    }

    /// - Parameter held: a body that was uploaded for it, and who holds it.
    func write(_ action: Action, _ client: Int, _ node: SimulatedNode, _ held: (body: StoredBody, holders: [UInt64])? = nil) {
        workload.operationCount += 1
        let number = workload.operationCount
        guard let payload = action.payload(number: number, body: held?.body) else {
            preconditionFailure("a read is no operation")
        }
        var action = action
        if case .put(let object, _, let condition) = action { action = .put(object, value: number, condition: condition) }
        var level = workload.drawLevel()
        if case .putEventually = action, workload.random.chance(1, in: 2) { level = .eventual }
        var operation = MetadataOperation(opID: number, timestamp: node.clock.wallMilliseconds(at: now), payload: payload)
        operation.bodyHolders = held?.holders ?? []
        if number % 3 == 0 { operation.cause = ChangeCause(actor: "client \(client)") }
        let token = begin(
            Workload.Call(
                client: client, node: node.reference, action: action, invoked: now,
                committedAtCall: simulation.checker?.committed.last ?? .zero, level: level, number: number, body: held?.body))
        simulation.trace.mix(number)
        request(
            .propose(
                Proposal(token: token, operation: operation.encoded, level: level, deadline: deadline(node))),
            node)
    }

    private func read(_ action: Action, _ client: Int, _ node: SimulatedNode) {
        let minimum: LogIndex =
            workload.random.chance(1, in: 8) ? simulation.checker?.clients.acknowledgedIndex ?? .zero : .zero
        var call = Workload.Call(
            client: client, node: node.reference, action: action, invoked: now,
            committedAtCall: simulation.checker?.committed.last ?? .zero)
        let consistency = workload.drawConsistency()
        let deadline = deadline(node)
        let token = begin(call)
        var request = ReadRequest(token: token, consistency: consistency, minimumIndex: minimum, deadline: deadline)
        call.read = request
        workload.calls[token.rawValue] = call
        // The checker counts entries, but a client knows only the index of the state.
        if let shift = simulation.checker?.reference.shift { request.minimumIndex = LogIndex(shift.stateIndex(of: minimum)) }
        self.request(.read(request), node)
    }

    /// A request reaches its node a moment later; one that is paused finds it when it goes on.
    private func request(_ event: ReplicaEvent, _ node: SimulatedNode) {
        simulation.schedule(.replica(event), on: node, after: UInt64(workload.random.next(in: 20...200)))
    }

    // MARK: Calls of tasks

    func propose(
        _ payload: MetadataOperation.Payload, _ attempt: RequestAttempt? = nil, on node: SimulatedNode,
        then: @escaping (Result<MetadataReply, EngineError>?) throws -> Void
    ) {
        // As the engine does when the reserve is used up.
        guard node.sickness != .fullStore else { return simulation.after(20...50, on: node) { try then(nil) } }
        workload.operationCount += 1
        var call = taskCall(.controlled(payload), node)
        (call.number, call.then) = (workload.operationCount, then)
        var operation = MetadataOperation(opID: call.number, timestamp: node.clock.wallMilliseconds(at: now), payload: payload)
        if case .change(.replaceBody(let request)) = payload { operation.bodyHolders = request.holders }
        if attempt != nil { operation.cause = ChangeCause(actor: "client") }
        operation.cause?.request = attempt
        let proposal = Proposal(
            token: begin(call), operation: operation.encoded, level: call.level,
            mayHaveLargeOutcome: call.number.isMultiple(of: 8), deadline: deadline(node))
        request(.propose(proposal), node)
    }

    /// - Parameter then: gets a linearizable state, and is not called if the read fails.
    func awaitRead(on node: SimulatedNode, then: @escaping (SimulatedReader) throws -> Void) {
        var call = taskCall(.list(CoordinatedState.flatBucket), node)
        call.then = { _ in try then(node.reader) }
        let read = ReadRequest(token: begin(call), consistency: .linearizable, minimumIndex: .zero, deadline: deadline(node))
        workload.calls[read.token.rawValue]?.read = read
        request(.read(read), node)
    }

    private func taskCall(_ action: Action, _ node: SimulatedNode) -> Workload.Call {
        Workload.Call(
            client: Self.keeperClient, node: node.reference, action: action, invoked: now,
            committedAtCall: simulation.checker?.committed.last ?? .zero)
    }

    // MARK: Outcomes

    private func take(_ token: RequestToken) throws(InvariantViolation) -> Workload.Call {
        guard let call = workload.calls.removeValue(forKey: token.rawValue) else {
            throw InvariantViolation(.oneEffectPerOperation, "request \(token.rawValue) is answered twice, or was never made")
        }
        // One of a burst has nothing more to do.
        guard workload.clients.indices.contains(call.client) else { return call }
        clientIsFree(call.client)
        return call
    }

    func clientIsFree(_ client: Int) {
        workload.clients[client] = .idle
        // Leases, moves and plans need seconds to pass, so fewer of a run's events go to these clients.
        let isSlow = settings.hasCoordination || settings.hasOutside && !isHealing
        let delayMax = isSlow ? 400_000 : settings.layout == nil ? 30_000 : 200_000
        scheduleTurn(client, workload.isSetUp ? delayMax : 30_000)
    }

    func completed(
        _ token: RequestToken, _ outcome: ProposalOutcome, _ node: SimulatedNode
    ) throws(InvariantViolation) {
        if let call = simulation.restores.calls.removeValue(forKey: token.rawValue) {
            return try simulation.restores.completed(call, outcome)
        }
        let call = try take(token)
        try simulation.checker?.answered(call.number, outcome, level: call.level, at: now)
        switch outcome {
        case .committed(_, let result):
            simulation.statistics.acknowledgedCount += 1
            try record(call, result)
        case .accepted: break
        case .refused:
            simulation.statistics.refusedCount += 1
            if let body = call.body, let process = node.process { try simulation.bodies.discard(body, node, process) }
        case .unknown:
            simulation.statistics.unknownCount += 1
            recordUnknown(call)
        }
        if case .abandon = call.action { simulation.bodies.abandoned(node) }
        simulation.controls.workerHeard(outcome, of: call, node)
        guard let then = call.then else { return }
        var result: Result<MetadataReply, EngineError>?
        if case .committed(_, let outcome) = outcome { result = outcome.results.first }
        try simulation.resume { try then(result) }
    }

    /// A process is gone: its clients never learn what came of their calls.
    func loseCalls(on node: SimulatedNode) throws(InvariantViolation) {
        let lost = workload.calls.filter { $0.value.node.node == node.number && $0.value.node.life < node.life }.keys.sorted()
        for token in lost {
            let call = try take(RequestToken(token))
            if !call.action.isRead {
                try simulation.checker?.clients.answer(call.number)
                simulation.statistics.unknownCount += 1
                recordUnknown(call)
            }
        }
        for client in workload.clients.indices {
            guard case .uploads(let process, _) = workload.clients[client], process.node == node.number else { continue }
            clientIsFree(client)
        }
    }

    func completedRead(
        _ token: RequestToken, _ outcome: ReadOutcome, _ node: SimulatedNode, _ process: NodeProcess
    ) throws(InvariantViolation) {
        let call = try take(token)
        guard let request = call.read, case .ready(let index) = outcome else { return }
        simulation.statistics.readCount += 1
        var boundStart: UInt64?
        if case .boundedStaleness(let bound) = request.consistency {
            let local = node.clock.local(at: now)
            boundStart = local > bound * 1000 ? node.clock.virtualTime(at: local - bound * 1000) : 0
        }
        try simulation.checker?.serving(
            request, at: index, from: process.machine.appliedIndex, on: node.id, committedAtCall: call.committedAtCall,
            boundStart: boundStart)
        // Others may see what is past.
        guard request.consistency == .linearizable else { return }
        if let then = call.then { try simulation.resume { try then(nil) } } else { try recordRead(call, node) }
    }

    // MARK: The history

    private func record(_ call: Workload.Call, _ outcome: MetadataOutcome) throws(InvariantViolation) {
        switch (call.action, outcome) {
        case (.createBucket, .change), (.enableVersioning, .change): workload.setUpCount += 1
        case (.beginUpload(let object), .change(.success(.uploadCreated(let id)))):
            workload.uploads[call.client] = Workload.Upload(id: id, object: object)
        case (.put, .change(.failure(let error))) where call.body != nil && error.code == .unavailable,
            (.putMoving, .change(.failure(let error))) where call.body != nil && error.code == .unavailable,
            (.putPart, .change(.failure(let error))) where call.body != nil && error.code == .unavailable:
            // The members were others when it was named, or it came too late.
            simulation.statistics.refusedBodyCount += 1
        case (.abandon, .change(.success)), (.controlled, _): break
        case (.putPart, .change(.success)):
            workload.uploads[call.client]?.part = EntityTag(high: 0, low: call.number)
        case (.complete(let upload), .change(.success(.put(let result)))):
            workload.uploads[call.client] = nil
            add(.put(Action.value(result.etag)), upload.object, call, .done)
        case (.put(let object, let value, let condition), .change(let result)):
            add(Self.registerCall(put: value, condition), object, call, try reply(result, call))
        case (.delete(let object, let condition), .change(let result)):
            add(Self.registerCall(deleteIf: condition), object, call, try reply(result, call))
        case (.deleteAll(let bucket, let keys), .batch(let results)):
            try ensure(
                .acknowledgedWritesStay, results.count == keys.count && results.allSatisfy({ (try? $0.get()) != nil }),
                "a delete of several keys is answered with \(results)")
            addDeleteAll(bucket, keys, call, isKnown: true)
        case (.putLarge, .change(.success)), (.putEventually, .change(.success)), (.putMoving, .change(.success)),
            (.rename, .change(.success)), (.trimChanges, .change), (.side, .change(.success)):
            break
        case (.side(_, let refusals), .change(.failure(let error))) where refusals.contains(error.code): break
        // It has the other key, or none yet.
        case (.rename, .change(.failure(let error))) where error.code == .noSuchKey: break
        case (.rename, .change(.failure(let error))) where error == .lostBody && settings.hasPromotion: break
        case (.putPair, .batch(let results)):
            try ensure(
                .transactionsAreWhole, results.allSatisfy({ (try? $0.get()) != nil }) != Action.isRefused(pair: call.number),
                "transaction \(call.number) is answered with \(results)")
        case (.putPart, .change(.failure(let error))), (.complete, .change(.failure(let error))):
            // The upload, or its part, was begun after the snapshot file that was restored since.
            let isRestored = simulation.checker.map { $0.reference.replacementCount > 0 } ?? false
            try ensure(
                .acknowledgedWritesStay, isRestored && (error.code == .noSuchUpload || error.code == .invalidPart),
                "operation \(call.number) is answered with \(outcome)")
            workload.uploads[call.client] = nil
        default:
            throw InvariantViolation(.acknowledgedWritesStay, "operation \(call.number) is answered with \(outcome)")
        }
    }

    private func recordUnknown(_ call: Workload.Call) {
        switch call.action {
        case .put(let object, let value, let condition): add(Self.registerCall(put: value, condition), object, call, nil)
        case .delete(let object, let condition): add(Self.registerCall(deleteIf: condition), object, call, nil)
        case .deleteAll(let bucket, let keys): addDeleteAll(bucket, keys, call, isKnown: false)
        case .complete(let upload):
            workload.uploads[call.client] = nil
            if let part = upload.part { add(.put(Action.value(ofUploadWith: part)), upload.object, call, nil) }
        case .putPart, .beginUpload: workload.uploads[call.client] = nil
        case .get, .list, .putLarge, .putEventually, .putPair, .putMoving, .rename, .trimChanges, .side, .controlled, .abandon,
            .createBucket, .enableVersioning:
            break
        }
    }

    private func recordRead(_ call: Workload.Call, _ node: SimulatedNode) throws(InvariantViolation) {
        let reader = node.reader
        do throws(MetadataReadError) {
            switch call.action {
            case .get(let object):
                guard let bucket = try reader.bucket(named: object.bucket) else { throw .failed(EngineError(.noSuchBucket)) }
                let found = try reader.newest(of: Action.key(object.key), in: bucket)
                if let record = found?.record, let id = record.bodyID {
                    simulation.bodies.readBody(StoredBody(id: id, length: record.size), node)
                }
                let value = found.flatMap { $0.record.flags.contains(.isDeleteMarker) ? nil : Action.value($0.record.etag) }
                add(.get, object, call, value.map { .value($0) } ?? .absent)
            case .list(let name):
                guard let bucket = try reader.bucket(named: name) else { throw .failed(EngineError(.noSuchBucket)) }
                let page = try reader.listObjects(ListObjects(bucket: Action.reference(name)), in: bucket)
                addListing(page.objects.map { BucketModel.Object(key: "\($0.key)", value: Action.value($0.etag)) }, name, call)
            default: preconditionFailure("only these read")
            }
        } catch { throw InvariantViolation(.equalStates, "a read on node \(node.id) fails: \(error)") }
    }

    private func reply(
        _ result: Result<MetadataReply, EngineError>, _ call: Workload.Call
    ) throws(InvariantViolation) -> RegisterModel.Reply {
        switch result {
        case .success: return .done
        case .failure(let error) where error.code == .preconditionFailed: return .preconditionFailed
        case .failure(let error) where error.code == .noSuchKey: return .absent
        case .failure(let error):
            throw InvariantViolation(.acknowledgedWritesStay, "operation \(call.number) is answered with \(error)")
        }
    }

    private static func registerCall(put value: UInt64, _ condition: Action.Condition) -> RegisterModel.Call {
        switch condition {
        case .none: .put(value)
        case .absent: .putIfAbsent(value)
        case .matches(let expected): .putIfMatch(value, expected: expected)
        }
    }

    private static func registerCall(deleteIf condition: Action.Condition) -> RegisterModel.Call {
        if case .matches(let expected) = condition { .deleteIfMatch(expected: expected) } else { .delete }
    }

    /// Adds to the history of the object, and to that of its bucket if that is kept.
    private func add(
        _ register: RegisterModel.Call, _ object: KeyedHistory.Object, _ call: Workload.Call, _ reply: RegisterModel.Reply?
    ) {
        addObject(register, object, call, reply)
        guard object.bucket == Workload.smallBucket else { return }
        addSmall(.object(key: object.key, register), call, reply.map { .object($0) })
    }

    private func addObject(
        _ register: RegisterModel.Call, _ object: KeyedHistory.Object, _ call: Workload.Call, _ reply: RegisterModel.Reply?
    ) {
        let operation = HistoryOperation<RegisterModel>(
            client: call.client, call: register, invoked: call.invoked, reply: reply, at: now)
        workload.objects.add(operation, on: object)
    }

    private func addSmall(_ bucketCall: BucketModel.Call, _ call: Workload.Call, _ reply: BucketModel.Reply?) {
        workload.small.append(
            HistoryOperation(client: call.client, call: bucketCall, invoked: call.invoked, reply: reply, at: now))
    }

    private func addDeleteAll(_ bucket: String, _ keys: [String], _ call: Workload.Call, isKnown: Bool) {
        for key in keys { addObject(.delete, KeyedHistory.Object(bucket: bucket, key: key), call, isKnown ? .done : nil) }
        addSmall(.deleteAll(keys: keys), call, isKnown ? .done : nil)
    }

    /// A listing says of every key what is there.
    private func addListing(_ listed: [BucketModel.Object], _ bucket: String, _ call: Workload.Call) {
        for key in Workload.keys(of: bucket) {
            let value = listed.first { $0.key == key }?.value
            addObject(.get, KeyedHistory.Object(bucket: bucket, key: key), call, value.map { .value($0) } ?? .absent)
        }
        if bucket == Workload.smallBucket { addSmall(.list, call, .listing(listed)) }
    }

    func checkHistory() throws(InvariantViolation) {
        switch workload.objects.check() {
        case .linearizable:
            if simulation.statistics.acknowledgedCount > Workload.setUpActionCount { tally.count(.linearizable) }
        case .violation(let object, let violation):
            throw InvariantViolation(.linearizable, "the history of \(object) has no order:\n\(violation)")
        case .unknown(let objects): simulation.statistics.undecidedCount += objects.count
        }
        switch LinearizabilityChecker(BucketModel(), stepCountMax: 300_000).check(workload.small) {
        case .linearizable: break
        case .violation(let violation):
            throw InvariantViolation(.linearizable, "the history of the small bucket has no order:\n\(violation)")
        case .unknown: simulation.statistics.undecidedCount += 1
        }
    }

    /// For each key a restore is one write: of the value in the file, or of nothing.
    func recordRestore(of values: [KeyedHistory.Object: UInt64], invoked: UInt64, isKnown: Bool) {
        // No client's.
        let client = -1
        for bucket in Workload.buckets {
            for key in Workload.keys(of: bucket) {
                let object = KeyedHistory.Object(bucket: bucket, key: key)
                let operation = HistoryOperation<RegisterModel>(
                    client: client, call: .restore(values[object]), invoked: invoked, reply: isKnown ? .done : nil, at: now
                )
                workload.objects.add(operation, on: object)
            }
        }
        let small = Workload.keys(of: Workload.smallBucket).sorted().compactMap { key in
            values[KeyedHistory.Object(bucket: Workload.smallBucket, key: key)].map { BucketModel.Object(key: key, value: $0) }
        }
        workload.small.append(
            HistoryOperation(
                client: client, call: .restore(small), invoked: invoked, reply: isKnown ? .done : nil, at: now))
    }
}
