import BodyIdentity
import KeyValueStore
import MetadataState

/// A client whose copies share the large bodies of the workload's objects and of one another, as objects and as parts. It works
/// from whatever state a node has, so some of its sources are outdated. `SharingOracle` judges the results.
final class SimulatedCopies: SimulatedFeature {
    private static let keys = ["copy0", "copy1", "copy2"]

    override var isEnabled: Bool { settings.hasBodies || settings.hasRestores }

    override func begin() { step() }

    override func step() {
        guard !isHealing else { return }
        simulation.after(40...160) { [self] in
            step()
            guard !isHealing, clients.workload.isSetUp, let node = simulation.anyNode(), node.version >= .sharedCopies else {
                return
            }
            try act(on: node)
        }
    }

    private func act(on node: SimulatedNode) throws {
        let bucket = Action.reference(Workload.plainBucket)
        let key = Action.key(simulation.taskRandom.pick(Self.keys))
        let choice = simulation.taskRandom.next(below: 6)
        if choice == 0 {
            return clients.propose(.change(DeleteObject(bucket: bucket, key: key, owner: Workload.owner).change), on: node) {
                _ in
            }
        }
        guard let (source, body) = try drawSource(node.reader) else { return }
        guard choice == 1 else {
            let copy = ShareObject(source, partCount: 64, bucket: bucket, key: key, owner: Workload.owner)
            return clients.propose(.change(copy.change), on: node) { _ in }
        }
        let start = CreateMultipartUpload(bucket: bucket, key: key, attributes: StoredAttributes(), owner: Workload.owner)
        clients.propose(.change(start.change), on: node) { [self] result in
            guard case .success(.uploadCreated(let id))? = result else { return }
            let upload = MultipartUploadReference(bucket: bucket, key: key, uploadID: id)
            let etag = EntityTag(high: 0, low: source.revision)
            let completion = CompleteMultipartUpload(
                upload: upload, parts: [CompletedPart(number: 1, etag: .tag(etag), checksum: nil)])
            let end: MetadataChange = simulation.taskRandom.chance(1, in: 3) ? .abortMultipartUpload(upload) : completion.change
            let part = SharePart(source, upload: upload, number: 1, body: body, etag: etag).change
            send(simulation.taskRandom.chance(1, in: 2) ? [part, part, end] : [part, end])
        }
    }

    /// One after the other, with time for the source to go in between.
    private func send(_ changes: ArraySlice<MetadataChange>) {
        guard let change = changes.first else { return }
        simulation.after(5...100) { [self] in
            guard !isHealing, let node = simulation.anyNode(), node.version >= .sharedCopies else { return }
            clients.propose(.change(change), on: node) { [self] _ in send(changes.dropFirst()) }
        }
    }

    private func drawSource(_ reader: SimulatedReader) throws -> (SharedSource, StoredBody)? {
        let name = simulation.taskRandom.pick([Workload.plainBucket, Workload.versionedBucket])
        guard let bucket = try reader.bucket(named: name) else { return nil }
        for text in (Self.keys + Workload.moving + Workload.keys(of: name)).shuffled(using: &simulation.taskRandom) {
            let key = Action.key(text)
            guard let version = try reader.newest(of: key, in: bucket),
                let id = try SharingOracle.bodies(of: version.record, at: version.storeKey, reader).first
            else { continue }
            let source = SharedSource(bucket: name, key: key, versionID: version.id, revision: version.revision)
            return (source, StoredBody(id: id, length: version.record.size))
        }
        return nil
    }
}
