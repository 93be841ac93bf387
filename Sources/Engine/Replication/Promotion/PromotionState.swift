package import PromotionCore
import Raft
import ReplicaCore
import Synchronization

/// What a node shares with its `Promoter`, on any thread.
final class PromotionState: Sendable {
    struct Values {
        /// As on the disk.
        var stance: Stance
        var promoter: Promoter?
        var tasks: [UInt64: Task<Void, Never>] = [:]
        var taskCount: UInt64 = 0
        /// A step is changing the standing, or working on the log.
        var isBusy = false
        /// Members that are being asked which cluster they have gone to.
        var suspects: Set<NodeID> = []
    }

    let values: Mutex<Values>

    init(_ stance: Stance) { values = Mutex(Values(stance: stance)) }

    var stance: Stance { values.withLock { $0.stance } }
    var standing: Standing { stance.standing }

    /// Starts work that `close` cancels and waits for. - Returns: false if the node is not running.
    @discardableResult
    func spawn(_ work: @escaping @Sendable (Promoter) async -> Void) -> Bool {
        values.withLock { values in
            guard let promoter = values.promoter else { return false }
            values.taskCount += 1
            let number = values.taskCount
            values.tasks[number] = Task {
                await work(promoter)
                self.values.withLock { $0.tasks[number] = nil }
            }
            return true
        }
    }

    /// A member says that it is in another cluster. Asking at once usually fences a restarted old node before it has a leader.
    func suspect(_ node: NodeID) {
        guard values.withLock({ $0.suspects.insert(node).inserted }) else { return }
        spawn { promoter in
            await promoter.inquire(of: node)
            self.values.withLock { _ = $0.suspects.remove(node) }
        }
    }

    func close() async {
        let tasks = values.withLock { values in
            values.promoter = nil
            return Array(values.tasks.values)
        }
        for task in tasks { task.cancel() }
        for task in tasks { await task.value }
    }
}

extension RaftNode {
    package var fence: Fence { promotion.stance.fence }
}

/// The waits of promotion and fencing, in milliseconds.
package struct PromotionSettings: Sendable {
    /// A node that takes longer to report counts as unreachable.
    package var surveyMilliseconds: Int64 = 3000
    /// Before a follower stops, it waits this long for members that may know of a later decision.
    package var consultMilliseconds: Int64 = 300
    /// For committing the epoch that `rejoin` asks for.
    package var raiseMilliseconds: Int64 = 15_000
    /// For a step, which may look at every body.
    package var stepMilliseconds: Int64 = 1_800_000
    /// Between the notices to former members.
    package var noticeMilliseconds: Int64 = 1000
    /// Between two looks into the outside stores.
    package var storeNoticeMilliseconds: Int64 = 10_000

    package init() {}
}
