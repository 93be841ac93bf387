package import MetadataState

/// Carries questions about leases from any node of a cluster to its leader, outside the log.
package protocol LeaderLink: Sendable {
    /// Changes with every election.
    var leaderTerm: UInt64 { get }

    /// An index that every member has applied; 0 while one of them has not said how far it is.
    func indexAppliedByAll() async -> UInt64
    /// Nil: the node is closed.
    func directory() async -> MemberDirectory?
    /// Asks once. - Returns: nil if no answer came, for example because the leader has changed. Asking again does no harm.
    func ask(_ question: LeaseQuestion) async -> LeaseAnswer?
    /// Sets who answers the other nodes' questions here.
    func answerQuestions(with answer: (@Sendable (LeaseQuestion) async -> LeaseAnswer?)?)
}
