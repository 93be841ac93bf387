package import BodyIdentity
package import MetadataState

/// The steps that move one body. After a failure or a crash, a new attempt starts from the beginning.
///
/// ```
///   to a store   copy ─► readBack ─► finishMove
///   back         copy ─► beginReturn ─► confirm ─► finishReturn
///   one user     copy ─► readBack, in a store ─► replace
/// ```
package struct MoveAttempt: Sendable {
    package enum Step: Hashable, Sendable {
        /// Write the body to its target: a newly reserved copy, or files on a quorum. For one user, it gets a new id. Then call `copied`.
        case copy
        /// Read and verify all of the copy. Then call `verified`.
        case readBack(OutsideCopy)
        /// Then call `applied`.
        case propose(OutsideChange)
        /// Write this in an entry of its own. Then call `applied`.
        case replace(ReplaceBody)
        /// Find a quorum of members that have applied this entry and keep the file. Then call `confirmed`.
        case confirm(index: UInt64)
        case done
        /// The body was deleted or got another target meanwhile.
        case overtaken
    }

    package let move: BodyMove
    package private(set) var step = Step.copy
    private var replacement: ReplaceBody?

    package init(_ move: BodyMove) { self.move = move }

    /// - Parameter copy: nil for files.
    /// - Parameter receipt: needed for a move that has a user.
    package mutating func copied(to copy: OutsideCopy?, as receipt: BodyReceipt? = nil) {
        precondition(step == .copy && copy?.store == move.target.store, "a body was copied out of turn")
        if let user = move.user {
            guard let receipt else { preconditionFailure("a new body has no receipt") }
            replacement = ReplaceBody(move.body.id, of: user, by: receipt.body, holders: receipt.holders)
        }
        if let copy { step = .readBack(copy) } else { commit(.beginReturn(move.body.id)) }
    }

    package mutating func verified() {
        guard case .readBack(let copy) = step else { preconditionFailure("a copy was verified out of turn") }
        commit(.finishMove(copy))
    }

    private mutating func commit(_ change: OutsideChange) {
        if let replacement { step = .replace(replacement) } else { step = .propose(change) }
    }

    package mutating func applied(reply: UInt64) {
        switch step {
        case .propose(.beginReturn): step = .confirm(index: reply)
        case .propose(.finishMove): step = reply == 0 ? .overtaken : .done
        case .propose, .replace: step = .done
        default: preconditionFailure("nothing was proposed")
        }
    }

    package mutating func confirmed(by holders: [UInt64]) {
        guard case .confirm(let index) = step else { preconditionFailure("a return was confirmed out of turn") }
        step = .propose(.finishReturn(move.body.id, begun: index, holders: holders))
    }
}
