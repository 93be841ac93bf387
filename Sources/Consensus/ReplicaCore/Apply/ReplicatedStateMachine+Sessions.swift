package import KeyValueStore
package import MetadataState
package import Raft

/// Sessions and the results that they keep, by which a repeated operation takes effect only once.
extension ReplicatedStateMachine {
    /// The open session of that name.
    func openPlace(of session: SessionID) -> Int? {
        guard let place = sessions.place(of: session.node), sessions[place].record.isOpen,
            sessions[place].record.session == session
        else { return nil }
        return place
    }

    mutating func open(
        _ session: SessionID, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) {
        guard configuration.members.hasSorted(session.node) else {
            report.sessions.append(.notOpened(session))
            return
        }
        guard let place = sessions.place(of: session.node) else {
            let record = SessionRecord(session: session, isOpen: true, mark: SequenceNumber(1))
            sessions.add(SessionTable.Session(record: record, isChanged: true))
            report.sessions.append(.opened(session))
            return
        }
        let known = sessions[place].record
        if known.session == session, known.isOpen {
            report.sessions.append(.opened(session))
            return
        }
        // One that has ended, or an earlier one, would forget what took effect in it.
        guard session > known.session else {
            report.sessions.append(.notOpened(session))
            return
        }
        end(place, in: transaction, &report)
        sessions[place].record = SessionRecord(session: session, isOpen: true, mark: SequenceNumber(1))
        sessions[place].isChanged = true
        report.sessions.append(.opened(session))
    }

    mutating func expire(
        _ session: SessionID, in transaction: some KeyValueTransaction, _ report: inout ApplyReport
    ) {
        guard let place = sessions.place(of: session.node), sessions[place].record.session == session else { return }
        end(place, in: transaction, &report)
    }

    mutating func end(_ place: Int, in transaction: some KeyValueTransaction, _ report: inout ApplyReport) {
        guard sessions[place].record.isOpen else { return }
        dropResults(place, below: SequenceNumber(.max), in: transaction)
        sessions[place].record.isOpen = false
        sessions[place].isChanged = true
        report.sessions.append(.ended(sessions[place].record.session))
        endPreparation(of: sessions[place].record.session, in: transaction, &report)
    }

    mutating func writeSession(_ place: Int, in transaction: some KeyValueTransaction) {
        let record = sessions[place].record
        sessions[place].contribution = metadata.putReplicationRecord(
            record.encode(), for: ReplicationKeys.session(record.session.node), replacing: sessions[place].contribution,
            in: transaction)
        sessions[place].isChanged = false
    }

    mutating func dropSession(of node: NodeID, in transaction: some KeyValueTransaction) {
        guard let place = sessions.place(of: node) else { return }
        if let contribution = sessions[place].contribution {
            metadata.deleteReplicationRecord(ReplicationKeys.session(node), removing: contribution, in: transaction)
        }
        sessions.remove(at: place)
    }

    // MARK: Results

    /// The results that the session of a node keeps, in order: what a replica whose state was replaced learns of its operations from.
    package func results(of node: NodeID, in reader: some KeyValueReader) throws(MetadataStoreFailure) -> [SessionResult] {
        guard let place = sessions.place(of: node) else { return [] }
        let mark = sessions[place].record.mark
        var results: [SessionResult] = []
        for page in sessions[place].pages {
            results += try Self.results(of: page, node, reader).filter { $0.sequenceNumber >= mark }.sorted {
                $0.sequenceNumber < $1.sequenceNumber
            }
        }
        return results
    }

    private static func results(of page: ResultPage, _ node: NodeID, _ reader: some KeyValueReader) throws(MetadataStoreFailure)
        -> [SessionResult]
    {
        var page = page
        try page.load(of: node, from: reader)
        do throws(DecodingFault) { return try page.decode() } catch {
            throw .damaged(RecordDamage("result", error.description))
        }
    }

    func result(_ sequenceNumber: SequenceNumber, _ place: Int, _ reader: some KeyValueReader)
        throws(MetadataStoreFailure) -> SessionResult
    {
        let page = sessions[place].pages[sessions[place].place(ofPage: ResultPage.number(of: sequenceNumber))]
        let results = try Self.results(of: page, sessions[place].record.session.node, reader)
        guard let result = results.first(where: { $0.sequenceNumber == sequenceNumber }) else {
            throw .damaged(RecordDamage("result", "it is missing"))
        }
        return result
    }

    /// Results below the mark have been answered: they go.
    mutating func advance(_ place: Int, to mark: SequenceNumber, in transaction: some KeyValueTransaction) {
        guard mark > sessions[place].record.mark else { return }
        sessions[place].record.mark = mark
        sessions[place].isChanged = true
        dropResults(place, below: mark, in: transaction)
    }

    private mutating func dropResults(_ place: Int, below mark: SequenceNumber, in transaction: some KeyValueTransaction) {
        let node = sessions[place].record.session.node
        let kept = sessions[place].pages.firstIndex { $0.end > mark } ?? sessions[place].pages.count
        for page in sessions[place].pages[..<kept] {
            guard let contribution = page.contribution else { continue }
            metadata.deleteReplicationRecord(
                ReplicationKeys.results(node, page: page.number), removing: contribution, in: transaction)
        }
        sessions[place].pages.removeFirst(kept)
    }

    mutating func writeResults(_ place: Int, in transaction: some KeyValueTransaction) {
        let node = sessions[place].record.session.node
        for number in sessions[place].pages.indices where sessions[place].pages[number].isChanged {
            let page = sessions[place].pages[number]
            let contribution = metadata.putReplicationRecord(
                page.bytes, for: ReplicationKeys.results(node, page: page.number), replacing: page.contribution,
                in: transaction)
            sessions[place].pages[number].stored(contribution)
        }
    }
}
