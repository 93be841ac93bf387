import Addresses
import Synchronization

/// The connections from one address, and the bytes that are held for them.
package final class HTTPClientShare: Sendable {
    let address: ClientAddress
    /// Changed by the gate alone, under its lock.
    let connectionCount = Atomic<Int>(0)
    private let heldByteCount = Atomic<Int>(0)
    private let budget: HTTPBufferBudget

    init(address: ClientAddress, budget: HTTPBufferBudget) {
        self.address = address
        self.budget = budget
    }

    /// - Parameter byteCount: below 0: so many are held no longer.
    package func hold(_ byteCount: Int) {
        heldByteCount.wrappingAdd(byteCount, ordering: .relaxed)
        budget.heldByteCount.wrappingAdd(byteCount, ordering: .relaxed)
    }

    /// An address may hold as much as is free. So one alone gets half of the budget, n get equal parts, and the next one
    /// always finds some: no client can take everything. Streams stop at half as much, lest the slow ones among them keep small
    /// requests of the same address waiting, which may be a proxy's.
    ///
    /// - Parameter ownByteCount: what the connection that asks holds already: it is no obstacle to its request, or those that wait
    ///   could all wait for one another.
    package func hasRoom(for use: HTTPBufferUse, besides ownByteCount: Int = 0) -> Bool {
        let heldByteCount = heldByteCount.load(ordering: .relaxed)
        let freeByteCount = budget.byteCountMax - budget.heldByteCount.load(ordering: .relaxed)
        let (others, free) = (heldByteCount - ownByteCount, freeByteCount + ownByteCount)
        return switch use {
        // Who holds nothing finds room for one request even beyond the budget, lest a few addresses keep all others waiting.
        case .request: others < free || others == 0 && -free < budget.byteCountMax
        case .piece: heldByteCount < freeByteCount / 2
        }
    }
}

package enum HTTPBufferUse {
    /// A head, and what is made of it at once.
    case request
    /// More of a long body, in either direction.
    case piece
}

/// What a server holds for all its clients: responses that are not sent, what is being read for them, and bodies of requests.
///
/// Nothing waits here. A caller that finds no room (`HTTPClientShare.hasRoom`) holds nothing new, and asks again soon
/// (`ServerLoop.awaitRoom`); what is held is sent, used up, or cut with its connection (`HTTPConnection.checkTimeouts`),
/// whatever the others do.
final class HTTPBufferBudget: Sendable {
    let byteCountMax: Int
    let heldByteCount = Atomic<Int>(0)

    init(byteCountMax: Int) {
        self.byteCountMax = byteCountMax
    }
}
