import Fairness
import HTTP1Server
import Testing

@Suite struct MemoryShareTests {
    private static let mebibyte = 1 << 20
    private let budget = HTTPBufferBudget(byteCountMax: 48 << 20)

    /// - Returns: the number of MiB that it got.
    private func fill(_ share: MemoryShare) -> Int {
        var count = 0
        while share.takeAtOnce(Self.mebibyte) { count += 1 }
        return count
    }

    @Test("An account gets half from one address and two thirds from any number, and the next account finds room")
    func shares() {
        let counts = (0..<100).map { _ in fill(AccountShare("greedy", of: budget).buffers) }
        #expect(counts[0] == 24 && counts[1] == 6)
        #expect(counts.reduce(0, +) == 32)
        #expect(fill(AccountShare("modest", of: budget).buffers) == 8)
    }

    @Test("A modest account finds room in an overdrawn pool, and all accounts together stay bounded")
    func overdrawn() {
        #expect(AccountShare("greedy", of: budget).buffers.takeAtOnce(50 << 20))
        let counts = (0..<100).map { fill(AccountShare("\($0)", of: budget).buffers) }
        #expect(counts[0] == 3)
        #expect(budget.heldByteCount(for: .buffers) == 72 << 20)
    }

    @Test("Requests that fill their share and then all need more take turns")
    func growing() async {
        let account = AccountShare("one", of: budget)
        let memories = (0..<48).map { _ in KeptMemory(in: account) }
        for memory in memories { #expect(await memory.reserve(Self.mebibyte)) }
        let tasks = memories.map { memory in
            Task {
                defer { memory.release() }
                return await memory.reserve(30 << 20)
            }
        }
        for task in tasks { #expect(await task.value) }
        #expect(budget.heldByteCount(for: .transfers) == 0)
    }

    @Test("A value without room is read again after the wait, unless its request is cancelled", arguments: [false, true])
    func readAgain(_ isCancelled: Bool) async throws {
        let account = AccountShare("one", of: budget)
        let (memory, taken) = (KeptMemory(in: account), 48 << 20)
        #expect(await memory.reserve(1))
        account.transfers.hold(taken)
        let task = Task {
            var count = 0
            return try await KeptMemory.current.withValue(memory) {
                try await KeptMemory.keep(ifCancelled: CancellationError()) { () async throws(CancellationError) -> Int in
                    count += 1
                    return count
                } byteCount: { _ in
                    Self.mebibyte
                }
            }
        }
        // It gives back what it has before it waits.
        while memory.byteCount > 0 { await Task.yield() }
        if isCancelled { task.cancel() } else { account.transfers.hold(-taken) }
        let readCount = try? await task.value
        #expect(readCount == (isCancelled ? nil : 2))
        #expect(memory.byteCount == (isCancelled ? 0 : Self.mebibyte))
    }
}
