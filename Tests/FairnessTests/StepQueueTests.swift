import Fairness
import Testing

/// An account with 500 clients, and a node that works on their steps in order.
private struct Flood {
    var queue = StepQueue<String>(limitMin: 2, delayMilliseconds: 12)
    var now: UInt64 = 0
    var running: [(ticket: QueueTicket, end: UInt64)] = []
    var idleAt: UInt64 = 0
    var probeEnd: UInt64?

    init() { for _ in 0..<500 { queue.enter("flood", of: "flood", at: 0) } }

    /// Runs for two seconds.
    /// - Parameters:
    ///   - latency: what a step waits for elsewhere, after its work.
    ///   - noise: a delay of the probe that the steps do not cause.
    mutating func run(work: UInt64, latency: UInt64 = 0, noise: UInt64 = 0) -> (stepCount: Int, backlogMax: UInt64) {
        var (stepCount, backlogMax) = (0, UInt64(0))
        for _ in 0..<2000 {
            now += 1
            idleAt = max(idleAt, now)
            while let first = running.first, first.end <= now {
                running.removeFirst()
                queue.leave(first.ticket, at: now)
                queue.enter("flood", of: "flood", at: now)
            }
            if let end = probeEnd, end <= now {
                queue.endProbe(at: now)
                probeEnd = nil
            }
            for step in queue.takeStarted() {
                idleAt += work
                running.append((step.ticket, idleAt + latency))
                stepCount += 1
            }
            if now % 5 == 0, queue.beginProbe(at: now) { probeEnd = idleAt + noise }
            backlogMax = max(backlogMax, idleAt - now)
        }
        return (stepCount, backlogMax)
    }
}

@Suite struct StepQueueTests {
    @Test func aFloodKeepsTheNodeBusyAndItsQueuesShort() {
        var flood = Flood()
        let result = flood.run(work: 3)
        #expect(result.backlogMax <= 30)
        #expect(result.stepCount >= 600)
    }

    @Test func stepsThatWaitElsewhereKeepTheirThroughput() {
        var flood = Flood()
        let result = flood.run(work: 0, latency: 200)
        #expect(result.stepCount >= 4500)
    }

    @Test func aDelayWithAnotherCauseIsAccepted() {
        var flood = Flood()
        _ = flood.run(work: 0, latency: 200, noise: 30)
        let result = flood.run(work: 0, latency: 200, noise: 30)
        #expect(result.stepCount >= 4500)
    }

    @Test func aLateProbePausesOnlyTheFlood() {
        var queue = Flood().queue
        _ = queue.beginProbe(at: 0)
        for step in queue.takeStarted() { queue.leave(step.ticket, at: 20) }
        queue.enter("modest", of: "modest", at: 20)
        let started = queue.takeStarted().map { $0.waiter }
        #expect(started == ["modest"])
    }

    @Test(arguments: ["light", "other"])
    func weightsDivideTheSteps(accountOfHeavy: String) {
        var queue = StepQueue<String>(limitMin: 4, delayMilliseconds: 12)
        for _ in 0..<1000 {
            queue.enter("light", Claim(tenant: "light"), of: "light", at: 0)
            queue.enter("heavy", Claim(tenant: "heavy", weight: 30), of: accountOfHeavy, at: 0)
        }
        var steps = queue.takeStarted()
        for place in 0..<500 {
            queue.leave(steps[place].ticket, at: 0)
            steps += queue.takeStarted()
        }
        #expect((298...302).contains(steps.suffix(400).count { $0.waiter == "heavy" }))
    }

    @Test func hangingStepsAndProbesStopNobody() {
        var queue = Flood().queue
        let hanging = queue.takeStarted()
        for time: UInt64 in [0, 250, 500] { _ = queue.beginProbe(at: time) }
        for step in hanging { queue.leave(step.ticket, at: 501) }
        let started = queue.takeStarted()
        #expect(started.count == 2)
    }

    @Test func onlyAnotherActiveAccountMakesTheNodeShared() {
        var gate = FairGate<Int>()
        _ = gate.enter(Tenant(.user, "ann", account: "123"), at: 0)
        var answers = [gate.isShared(by: "own", alias: "123", at: 0)]
        for time: UInt64 in [1, 9000] { _ = gate.enter(Tenant(.user, "bob", account: "other"), at: time) }
        for time: UInt64 in [18_000, 20_000] { answers.append(gate.isShared(by: "own", alias: "123", at: time)) }
        #expect(answers == [false, true, false])
    }

    @Test func everyStepRunsAndNestedOnesShareATurn() async {
        let turns = AccountTurns(TenantGate(), GateSettings(), aliases: [:], coreCount: 2, bodyCountMax: 1) {}
        let alone = await turns.line(of: "other").take()
        #expect(alone == nil)
        let line = turns.line(of: "flood")
        let tasks = (0..<200).map { _ in Task { await line.run { (_: Bool) async -> Bool in await line.take() == nil } } }
        for task in tasks { #expect(await task.value) }
    }

    @Test func anAccountsOpenBodiesLeaveRoomForOthers() async {
        let turns = AccountTurns(TenantGate(), GateSettings(), aliases: [:], coreCount: 2, bodyCountMax: 1) {}
        let line = turns.line(of: "flood")
        #expect(await line.openBody())
        let excess = Task { await line.openBody() }
        excess.cancel()
        #expect(await excess.value == false)
        #expect(await turns.line(of: "other").openBody())
        line.closeBody()
        #expect(await line.openBody())
    }
}
