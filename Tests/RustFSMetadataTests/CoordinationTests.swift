import RustFSMetadata
import Testing

@Suite("Leases, locks and elections in the library", .timeLimit(.minutes(1)))
struct CoordinationTests {
    private let long = Duration.seconds(600)

    @Test("Revoking a lease deletes its objects, and later calls say that it is gone")
    func leases() async throws {
        try await withEngine { engine in
            for wrong in [Duration.zero, .seconds(-1), .seconds(Int64.max)] {
                #expect(await code { try await engine.grantLease(timeToLive: wrong) } == .invalidArgument)
            }
            let lease = try await engine.grantLease(timeToLive: long)
            try await engine.putObject("a", in: "data", .bytes([]), lease: lease)
            #expect(try await engine.headObject("a", in: "data").lease == lease)
            #expect(try await engine.keepAlive(lease) == long)
            #expect(try await engine.timeToLive(of: lease).remaining > long / 2)
            #expect(try await engine.revokeLease(lease) == 1)
            #expect(try await engine.listChanges(after: nil, prefix: "a").changes.map(\.isLeaseEnd) == [false, true])
            #expect(await code { try await engine.keepAlive(lease) } == .noSuchLease)
            #expect(await code { try await engine.putObject("a", in: "data", .bytes([]), lease: lease) } == .noSuchLease)
        }
    }

    @Test("withLease outlives a lease that nobody renews, and revokes its own at the end")
    func renewal() async throws {
        try await withEngine { engine in
            let keys = try await engine.withLease(timeToLive: .seconds(2)) { lease in
                try await engine.putObject("kept", in: "data", .bytes([]), lease: lease)
                try await engine.putObject("left", in: "data", .bytes([]), lease: engine.grantLease(timeToLive: .seconds(2)))
                try await engine.waitForObjects(0, prefix: "left")
                return try await engine.listObjects(in: "data").objects.map(\.key)
            }
            #expect(keys == ["kept"])
            #expect(try await engine.listObjects(in: "data").objects == [])
        }
    }

    @Test("withLease reports a lease that was revoked, and cancels a body that still runs", arguments: [false, true])
    func revocation(stillRuns: Bool) async throws {
        try await withEngine { engine in
            let outcome = await code {
                try await engine.withLease(timeToLive: stillRuns ? .seconds(2) : long) { lease in
                    try await engine.revokeLease(lease)
                    if stillRuns { await waitForCancellation() }
                }
            }
            #expect(outcome == .leaseLost)
        }
    }

    @Test("Contenders hold the lock one at a time, in the order in which they asked")
    func fairness() async throws {
        try await withEngine { engine in
            let lock = Lock("job", in: "data", on: engine)
            try await engine.putObject("order", in: "data", .bytes([]))
            let first = try await lock.acquire(lease: engine.grantLease(timeToLive: long))
            try await withThrowingDiscardingTaskGroup { group in
                for number: UInt8 in 1...6 {
                    group.addTask {
                        try await lock.withLock { ownership in
                            guard case .bytes(let order) = try await engine.getObject("order", in: "data").body else { return }
                            var transaction = Transaction()
                            transaction.require(ownership)
                            transaction.put("order", in: "data", .bytes(order + [number]))
                            try await engine.commit(transaction)
                        }
                    }
                    try await engine.waitForObjects(Int(number) + 1, prefix: "job/")
                }
                try await first.release()
            }
            #expect(try await engine.getObject("order", in: "data").body == .bytes([1, 2, 3, 4, 5, 6]))
        }
    }

    @Test("A former holder can neither write nor release its successor, even with the same lease")
    func fencing() async throws {
        try await withEngine { engine in
            let (lock, lease) = (Lock("job", in: "data", on: engine), try await engine.grantLease(timeToLive: long))
            // None of these is a contender.
            for key in ["job", "job/", "job/spec", "jobs/a", "job/inner/a"] {
                try await engine.putObject(key, in: "data", .bytes([]))
            }
            let old = try #require(try await lock.tryAcquire(lease: lease))
            #expect(try await lock.tryAcquire(lease: lease) == nil)
            try await old.release()
            let new = try #require(try await lock.tryAcquire(lease: lease))
            try await old.release()
            var transaction = Transaction()
            transaction.require(new)
            transaction.require(old)
            let refusal = await #expect(throws: MetadataError.self) { try await engine.commit(transaction) }
            #expect(refusal?.stepIndex == 1 && new.token > old.token)
            #expect(await code { try await Lock("", in: "data", on: engine).acquire(lease: lease) } == .invalidArgument)
        }
    }

    @Test("A waiter leaves when it is cancelled or its lease ends, and that does not let the next one in")
    func leaving() async throws {
        try await withEngine { engine in
            let (lock, lease) = (Lock("job", in: "data", on: engine), try await engine.grantLease(timeToLive: long))
            let other = try await engine.grantLease(timeToLive: long)
            let holder = try await lock.acquire(lease: lease)
            let cancelled = Task { try await lock.acquire(lease: lease) }
            try await engine.waitForObjects(2)
            async let revoked = code { try await lock.acquire(lease: other) }
            try await engine.waitForObjects(3)
            cancelled.cancel()
            await #expect(throws: CancellationError.self) { try await cancelled.value }
            try await engine.revokeLease(other)
            let outcome = await revoked
            #expect(outcome == .lockLost)
            #expect(try await engine.listObjects(in: "data").objects.map(\.key) == [holder.key])
        }
    }

    @Test("A copy of an entry has no lease, so it neither leads nor blocks, and it is left alone")
    func copiedEntry() async throws {
        try await withEngine { engine in
            let copy = "job/" + String(repeating: "a", count: 32)
            try await engine.putObject(copy, in: "data", .bytes([9]))
            let election = Election("job", in: "data", on: engine)
            #expect(try await election.leader() == nil)
            let leader = try await election.withLeadership([1]) { _ in try await election.leader() }
            #expect(leader?.value == [1])
            #expect(try await engine.listObjects(in: "data").objects.map(\.key) == [copy])
        }
    }

    @Test("A standby whose lease ends joins the queue again")
    func rejoining() async throws {
        try await withEngine { engine in
            let lock = Lock("job", in: "data", on: engine)
            let holder = try await lock.acquire(lease: engine.grantLease(timeToLive: long))
            let standby = Task { try await lock.withLock { $0.key } }
            try await engine.waitForObjects(2)
            let keys = try await engine.listObjects(in: "data").objects.map(\.key).filter { $0 != holder.key }
            let lease = try #require(try await engine.headObject(keys[0], in: "data").lease)
            try await engine.revokeLease(lease)
            try await holder.release()
            #expect(try await standby.value != keys[0])
        }
    }

    @Test("A timeout ends the wait and removes the entry, but does not limit the work")
    func timeouts() async throws {
        try await withEngine { engine in
            let (lock, lease) = (Lock("job", in: "data", on: engine), try await engine.grantLease(timeToLive: long))
            let holder = try await lock.acquire(lease: lease, timeout: .seconds(Int64.max))
            #expect(await code { try await lock.acquire(lease: lease, timeout: .zero) } == .invalidArgument)
            #expect(await code { try await lock.acquire(lease: lease, timeout: .milliseconds(50)) } == .timeout)
            #expect(await code { try await lock.withLock(timeout: .milliseconds(50)) { $0.token } } == .timeout)
            try await engine.waitForObjects(1)
            try await holder.release()
            try await lock.withLock(timeout: .seconds(3)) { _ in try await Task.sleep(for: .milliseconds(3100)) }
        }
    }

    @Test("Each of many holders learns of its own loss, and the last one that the engine has closed")
    func manyHolders() async throws {
        try await withEngine { engine in
            let lease = try await engine.grantLease(timeToLive: long)
            var holders: [(key: String, loss: Task<Void, any Error>)] = []
            for number in 0..<30 {
                let ownership = try await Lock("shard-\(number)", in: "data", on: engine).acquire(lease: lease)
                holders.append((ownership.key, Task { try await ownership.waitUntilLost() }))
            }
            let last = holders.removeLast().loss
            for (key, loss) in holders {
                try await engine.deleteObject(key, in: "data")
                try await loss.value
            }
            await engine.close()
            #expect(await code { try await last.value } == .unavailable)
        }
    }

    @Test("A leader whose entry is deleted is cancelled")
    func deposing() async throws {
        try await withEngine { engine in
            let outcome = await code {
                try await Election("job", in: "data", on: engine).withLeadership([1]) { ownership in
                    try await engine.deleteObject(ownership.key, in: "data")
                    await waitForCancellation()
                }
            }
            #expect(outcome == .lockLost)
        }
    }

    @Test("An observer sees each leader, and the times without one")
    func election() async throws {
        try await withEngine { engine in
            let (election, lease) = (Election("job", in: "data", on: engine), try await engine.grantLease(timeToLive: long))
            let (stream, sink) = AsyncStream<[UInt8]>.makeStream()
            let observer = Task { for try await leader in election.observe() { sink.yield(leader?.value ?? []) } }
            var seen = stream.makeAsyncIterator()
            #expect(await seen.next() == [])
            let first = try await election.campaign([1], lease: lease)
            #expect(await seen.next() == [1])
            async let second = election.campaign([2], lease: lease)
            try await engine.waitForObjects(2)
            #expect(try await election.leader()?.token == first.token)
            try await election.resign(first)
            #expect(await seen.next() == [2])
            try await election.resign(second)
            #expect(await seen.next() == [])
            observer.cancel()
            try await observer.value
        }
    }
}
