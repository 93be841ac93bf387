import BodyIdentity
import Engines
import MetadataState
import NIOCore

/// Looks where a `BodySearch` says, and copies what it finds to where the restored state can keep it.
struct BodyFinder: Sendable {
    private static let chunkByteCount = 1 << 20

    let stores: RestoreStores
    let cluster: (any RunningCluster)?
    let skipsLost: Bool
    /// False if only the verdict matters.
    var copies = true
    /// For bodies of the running state, the saved ones that have the same bytes. What is found goes to the nodes under those ids.
    var savedIDs: [BodyID: BodyID] = [:]

    /// - Throws: if what it has found cannot be written to the nodes.
    func run(_ search: BodySearch, _ holding: BodyHolding?) async throws(EngineError) -> BodySearch {
        var search = search
        while case .look(let source) = search.step {
            switch source {
            case .nodes: search.saw(try await lookOnNodes(search, holding))
            case .claimed(let copy), .unclaimed(let copy): search.saw(try await look(at: copy, source, search))
            }
        }
        return search
    }

    /// What the saved state needs in order to use the body that was found.
    func amendment(after search: BodySearch) -> StateAmendment? {
        switch search.step {
        case .found(.nodes) where search.saved.copy != nil: .useFiles(search.body.id)
        case .found(.unclaimed(let copy)) where !returnsToNodes(search):
            stores.ids[copy.store].map { .useCopy(copy.duplicate(in: stores.lineage), storeID: $0) }
        default: nil
        }
    }

    private func returnsToNodes(_ search: BodySearch) -> Bool { cluster != nil && search.saved.copy == nil }

    // MARK: Nodes

    private func lookOnNodes(_ search: BodySearch, _ holding: BodyHolding?) async throws(EngineError) -> BodySearch.Answer {
        guard let cluster, let holding else { return .missing }
        let savedID = savedIDs[search.body.id]
        let isKept = holding.isOnQuorum && (savedID == nil || !copies)
        if isKept, !search.mustRead(.nodes) { return .whole }
        var absence = BodySearch.Answer.missing
        if skipsLost, let node = holding.silentNodes.first {
            absence = .unknown(reason: "node \(node) has not said which bodies it has. Start it or remove it")
        }
        guard holding.isOnAny else { return absence }
        let (reader, body) = (cluster.makeReader(), search.body)
        return try await writing(savedID ?? body.id, isWanted: !isKept) { writer async throws(EngineError) in
            var offset: UInt64 = 0
            while offset < body.length {
                let count = Int(min(body.length - offset, UInt64(Self.chunkByteCount)))
                let piece: ByteBuffer
                do throws(BodyStoreError) { piece = try await reader.read(body, at: offset, maxByteCount: count) } catch {
                    let isDamaged = error.reported.code == .corruption && error.reported != .lostBody
                    return isDamaged ? absence : .unknown(reason: error.reported.detail)
                }
                if Task.isCancelled { throw EngineError(.unavailable, "the server is stopping") }
                try await writer?.write(piece)
                offset += UInt64(piece.readableBytes)
            }
            return .whole
        }
    }

    private func writing(
        _ id: BodyID, isWanted: Bool = true, _ fill: ((any ObjectBodyWriter)?) async throws(EngineError) -> BodySearch.Answer
    ) async throws(EngineError) -> BodySearch.Answer {
        let writer = copies && isWanted ? try await cluster?.makeWriter(for: id) : nil
        do throws(EngineError) {
            let answer = try await fill(writer)
            if case .whole = answer { _ = try await writer?.finish() } else { await writer?.abort() }
            return answer
        } catch {
            await writer?.abort()
            throw error
        }
    }

    // MARK: Outside stores

    private func look(
        at copy: OutsideCopy, _ source: BodySearch.Source, _ search: BodySearch
    ) async throws(EngineError) -> BodySearch.Answer {
        let (layout, isInUse) = (OutsideSegments(length: search.body.length), search.running?.copy == copy)
        switch await stores.standing(of: copy.store) {
        case .unconfigured:
            return isInUse ? .unknown(reason: "the outside store \(copy.store) is not configured on this node") : .missing
        case .silent(let reason): return .unknown(reason: reason)
        case .foreign(let client, let reason):
            // The other nodes may have the right bucket, or only the marker may be gone.
            guard skipsLost, !isInUse,
                (try? await CopySegments(copy: copy, layout: layout, store: client).isWhole(readsAll: false)) == false
            else { return .unknown(reason: reason) }
            return .missing
        case .usable(let client):
            return try await take(CopySegments(copy: copy, layout: layout, store: client), source, search)
        }
    }

    private func take(
        _ segments: CopySegments, _ source: BodySearch.Source, _ search: BodySearch
    ) async throws(EngineError) -> BodySearch.Answer {
        let copy = segments.copy
        if copies, let savedID = savedIDs[copy.body] { return try await sendToNodes(segments, as: savedID) }
        let isCopied = copies && source == .unclaimed(copy)
        if isCopied, returnsToNodes(search) { return try await sendToNodes(segments, as: copy.body) }
        do throws(OutsideStoreError) {
            guard isCopied else {
                return try await segments.isWhole(readsAll: copies && search.mustRead(source)) ? .whole : .missing
            }
            try await stores.prepareDuplicates(in: segments.store, named: copy.store)
            return try await segments.duplicate(as: copy.duplicate(in: stores.lineage)) ? .whole : .missing
        } catch { return await stores.failed(copy.store, error) }
    }

    private func sendToNodes(_ segments: CopySegments, as id: BodyID) async throws(EngineError) -> BodySearch.Answer {
        try await writing(id) { writer async throws(EngineError) in
            for segment in 0..<segments.layout.count {
                let blocks: [ByteBuffer]?
                do throws(OutsideStoreError) { blocks = try await segments.read(segment)?.blocks } catch {
                    return await stores.failed(segments.copy.store, error)
                }
                guard let blocks else { return .missing }
                for block in blocks { try await writer?.write(block) }
            }
            return .whole
        }
    }
}
