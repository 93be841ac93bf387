import Addresses
package import Fairness
import Synchronization

/// The connections from one address to one server, and the memory that is held for them.
package final class HTTPClientShare: Sendable {
    let address: ClientAddress
    /// Changed by the gate alone, under its lock.
    let connectionCount = Atomic<Int>(0)
    /// For HTTP requests that have not been authenticated yet.
    let buffers: MemoryShare
    private let budget: HTTPBufferBudget
    private let server: BytePool.Count
    private let accounts = Mutex<[String: AccountShare]>([:])

    init(address: ClientAddress, budget: HTTPBufferBudget, server: BytePool.Count) {
        self.address = address
        self.budget = budget
        self.server = server
        buffers = MemoryShare(of: budget[.buffers], server: server)
    }

    package func share(of account: String) -> AccountShare {
        accounts.withLock { accounts in
            let share = accounts[account] ?? AccountShare(account, of: budget, server: server)
            accounts[account] = share
            return share
        }
    }
}

/// What one account holds in each pool for its clients at one address.
package final class AccountShare: Sendable {
    let name: String
    package let buffers: MemoryShare
    package let messages: MemoryShare
    package let transfers: MemoryShare
    package let calls: MemoryShare
    private let budget: HTTPBufferBudget

    package convenience init(_ name: String, of budget: HTTPBufferBudget) { self.init(name, of: budget, server: nil) }

    init(_ name: String, of budget: HTTPBufferBudget, server: BytePool.Count?) {
        self.name = name
        self.budget = budget
        buffers = MemoryShare(of: budget[.buffers], account: name, server: server)
        messages = MemoryShare(of: budget[.messages], account: name, server: server)
        transfers = MemoryShare(of: budget[.transfers], account: name)
        calls = MemoryShare(of: budget[.calls], account: name)
    }

    package func countRefusal() { budget.refusals.wrappingAdd(1, ordering: .relaxed) }
}
