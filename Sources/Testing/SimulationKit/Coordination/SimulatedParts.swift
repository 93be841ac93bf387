import KeyValueStore
import MetadataState
import NIOCore
import Raft
import ReplicaCore

/// A client whose objects have more parts than one entry releases, and what `Coordinator` does about them. Uploads share
/// descriptions, each of which goes with one size.
final class SimulatedParts: SimulatedFeature {
    private static let partedBucket = "parted"
    static let partedOwner = Owner(canonicalID: "uploader", displayName: "")
    private static let partedKeys = ["0", "1"]
    private static let partsPerBatch = 11

    override var isEnabled: Bool { settings.hasCoordination }

    override func begin() { step() }

    override func checkHealed() throws(InvariantViolation) {
        try simulation.resume { try drainPartTasks(until: now + Healing.convergenceMicroseconds) }
        try simulation.healing.converge()
    }

    override func step() {
        guard !isHealing else { return }
        simulation.after(20...80) { [self] in
            step()
            guard !isHealing, clients.workload.isSetUp, let node = simulation.anyNode() else { return }
            if simulation.taskRandom.chance(1, in: 6) { return try tidyParts(on: node) }
            clients.propose(try drawPartedWrite(node.reader), on: node) { _ in }
        }
    }

    private func drainPartTasks(until deadline: UInt64) throws {
        while let snapshot = simulation.checker?.reference.snapshot,
            try !MetadataReader(snapshot, tier: .all).partTasks().isEmpty
        {
            try tally.ensure(.releasedBodiesArrive, now < deadline, "work on parts is never finished")
            if let node = simulation.anyNode() { try tidyParts(on: node) }
            try simulation.run(for: 100_000)
        }
    }

    /// On any node, since one that was deposed may still send a step.
    private func tidyParts(on node: SimulatedNode) throws {
        let tasks = try node.reader.partTasks().shuffled(using: &simulation.taskRandom).prefix(2)
        if tasks.isEmpty { return }
        clients.propose(.change(TidyParts.run(Array(tasks)).change), on: node) { [self] result in
            guard case .success = result else { return }
            simulation.coordination.oracle.count(.tidied)
            try checkReleasedParts(node.reader)
        }
    }

    private func checkReleasedParts(_ reader: SimulatedReader) throws {
        guard let bucket = try reader.bucket(named: Self.partedBucket) else { return }
        let queue = try reader.releasedBodies(
            of: Self.partedBucket, account: Self.partedOwner.canonicalID, after: 0, countMax: .max)
        let released = Set(queue.bodies.map(\.size))
        for key in Self.partedKeys {
            guard let version = try reader.newest(of: Action.key(key), in: bucket) else { continue }
            let sizes: [UInt64] = try reader.manifest(of: version)?.parts.map(\.record.size) ?? []
            try tally.ensure(.releasedBodiesArrive, released.isDisjoint(with: sizes), "a part of \(key) is listed as released")
        }
    }

    private func drawPartedWrite(_ reader: SimulatedReader) throws -> MetadataOperation.Payload {
        let (name, owner) = (Self.partedBucket, Self.partedOwner)
        guard let record = try reader.bucket(named: name) else {
            return .change(CreateBucket(name: name, owner: owner, location: "").change)
        }
        let bucket = Action.reference(name)
        let keys: [ObjectKey] = Self.partedKeys.shuffled(using: &simulation.taskRandom).map { Action.key($0) }
        switch simulation.taskRandom.next(below: 12) {
        case 0: return .change(RenameObject(bucket: bucket, source: keys[0], destination: keys[1], owner: owner).change)
        case 1: return .change(DeleteObject(bucket: bucket, key: keys[0], owner: owner).change)
        default: break
        }
        guard let open = try ControlledState.read(name, record, reader).uploads.first else {
            return .change(
                CreateMultipartUpload(bucket: bucket, key: keys[0], attributes: StoredAttributes(), owner: owner).change)
        }
        let upload = MultipartUploadReference(bucket: bucket, key: Action.key(open.key), uploadID: open.id)
        let (etag, count) = (EntityTag(high: 0, low: 1), PartLimits.entryCountMax + 1)
        for first in stride(from: 1, through: count, by: Self.partsPerBatch)
        where try reader.record(KeySchema.part(open.id, UInt16(first)), in: KeySchema.parts, PartRecord.decode) == nil {
            let shift = simulation.taskRandom.next(below: 20)
            return .batchOps(
                (first..<first + Self.partsPerBatch).map { (number: Int) -> MetadataChange in
                    let size = MetadataStateMachine.partByteCountMin + UInt64(number + shift)
                    let body = VersionBody.external(description: ByteBuffer(string: "\(size)"), length: size)
                    return PutPart(upload: upload, number: UInt16(number), body: body, etag: etag, checksum: nil).change
                })
        }
        if simulation.taskRandom.chance(1, in: 4) { return .change(.abortMultipartUpload(upload)) }
        let parts = (1...UInt16(count)).map { CompletedPart(number: $0, etag: .tag(etag), checksum: nil) }
        return .change(CompleteMultipartUpload(upload: upload, parts: parts).change)
    }
}
