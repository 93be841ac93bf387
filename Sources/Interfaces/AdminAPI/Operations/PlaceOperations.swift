import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1

extension AdminRoute {
    static let bucketPlace = AdminRoute(.GET, "/buckets/{id}/place", action: "show-place", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.place(of: String(call.pathID)))
    }

    static let defaultPlace = AdminRoute(.GET, "/default-place", action: "show-place", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.place(of: nil))
    }

    static let placeBucket = placing(at: bucketPlace.path, isDefault: false)
    static let placeByDefault = placing(at: defaultPlace.path, isDefault: true)

    private static func placing(at path: String, isDefault: Bool) -> AdminRoute {
        AdminRoute(
            .POST, path, action: "set-place", audit: .always, hasBody: true,
            event: { call, _ in
                guard let change = try? PlaceChange(call.body) else { return nil }
                let source = change.from.map { " from=\($0.prefix(128))" } ?? ""
                let target = "in=\(change.place.prefix(128)) move=\(change.move)\(source)"
                return AuditEvent(action: "set-place", target: target)
            }
        ) { call throws(AdminError) in
            let change = try PlaceChange(call.body)
            if isDefault, change.place == PlaceDocument.byDefault {
                throw .malformed("The default place must be 'local' or the name of an outside store.")
            }
            return AdminJSON.encode(try await call.node.changePlace(of: isDefault ? nil : String(call.pathID), change))
        }
    }
}

extension PlaceChange {
    fileprivate init(_ body: [UInt8]) throws(AdminError) {
        let fields = try RequestFields(body, known: ["in", "move", "from"])
        self.init(in: try fields.text("in"), move: try fields.flag("move") ?? false, from: try fields.textIfAny("from"))
        guard move || from == nil else { throw .malformed("'from' requires 'move'.") }
    }
}

extension AdministeredNode {
    private static let movingBucketCountMax = 20

    func place(of bucket: String?) async throws(AdminError) -> PlaceDocument {
        try await read { reader throws(MetadataReadError) -> PlaceDocument in
            let state = try reader.outsideState()
            let current = try CurrentPlace(of: bucket, in: reader)
            let effective = current.chosen ?? current.byDefault
            var queued = state?.returns
            if let name = effective.store { queued = state?[store: name]?.moves }
            let arriving = moves(queued, queueing: current.queueing)
            return PlaceDocument(
                bucket: bucket, place: current.chosen?.name ?? PlaceDocument.byDefault, effective: effective.name,
                moves: arriving)
        }
    }

    func changePlace(of bucket: String?, _ request: PlaceChange) async throws(AdminError) -> PlaceDocument {
        let command = PlaceCommand(
            bucket: bucket, place: request.place == PlaceDocument.byDefault ? nil : BodyPlace(name: request.place),
            move: request.move, from: request.from.map { BodyPlace(name: $0) })
        let skipped = try await administering { () async throws(AdministrationError) in
            try await administrator.setPlace(command, rechecks: true)
        }
        var after = try await place(of: bucket)
        if request.move, bucket == nil { after.skipped = skipped }
        return after
    }

    func moves(_ queued: BodyCount?, queueing: [BucketPlacement]) -> MovesDocument {
        var moves = MovesDocument()
        guard let queued else { return moves }
        (moves.pending, moves.pendingBytes) = (queued.count, queued.bytes)
        moves.buckets = queueing.prefix(Self.movingBucketCountMax).map(\.bucket)
        if moves.pending > 0 { moves.problem = coordinator.mover.figures.problem }
        return moves
    }
}

extension BodyPlace {
    fileprivate init(name: String) { self = name == PlaceDocument.local ? .local : .store(name) }

    var name: String { store ?? PlaceDocument.local }
}
