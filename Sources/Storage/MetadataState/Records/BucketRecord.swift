/// The value in `buckets`; the key is the bucket's name.
package struct BucketRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1
    /// Of a bucket with documents.
    package static let documentedLayoutVersion: UInt8 = 2
    /// Of a bucket that is known to keep versions since a certain moment.
    package static let versionedLayoutVersion: UInt8 = 3
    /// Added to any of these if the bucket's controls follow.
    package static let controlsBit: UInt8 = 128

    package var id: BucketID
    package var createdMilliseconds: UInt64
    package var owner: Owner
    package var versioning: BucketVersioning
    package var location: String
    /// Where in the log its documents were changed last; nil: it has none.
    package var documents: CommitPosition?
    /// When versioning was turned on first; nil: it never was, or before members kept that in mind.
    package var versioned: VersioningStart?
    package var controls = BucketControls()

    package init(
        id: BucketID, createdMilliseconds: UInt64, owner: Owner, versioning: BucketVersioning, location: String,
        documents: CommitPosition? = nil, versioned: VersioningStart? = nil
    ) {
        self.id = id
        self.createdMilliseconds = createdMilliseconds
        self.owner = owner
        self.versioning = versioning
        self.location = location
        self.documents = documents
        self.versioned = versioned
    }

    package func info(name: String) -> BucketInfo {
        BucketInfo(
            name: name, createdMilliseconds: createdMilliseconds, owner: owner, versioning: versioning, location: location,
            documents: documents, id: id, controls: controls)
    }

    package func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(
            56 + owner.canonicalID.utf8.count + owner.displayName.utf8.count + location.utf8.count)
        bytes.append(
            versioned != nil
                ? Self.versionedLayoutVersion : documents != nil ? Self.documentedLayoutVersion : Self.layoutVersion)
        bytes.append(versioning.rawValue)
        bytes.appendLittleEndian(id.value)
        bytes.appendLittleEndian(createdMilliseconds)
        bytes.appendString(owner.canonicalID)
        bytes.appendString(owner.displayName)
        bytes.appendString(location)
        if let versioned {
            bytes.appendLittleEndian(versioned.position.index)
            bytes.appendLittleEndian(versioned.position.offset)
            bytes.appendLittleEndian(versioned.milliseconds)
        }
        if versioned != nil || documents != nil {
            bytes.appendLittleEndian(documents?.index ?? 0)
            bytes.appendLittleEndian(documents?.offset ?? 0)
        }
        if !controls.isEmpty {
            bytes[0] |= Self.controlsBit
            controls.append(to: &bytes)
        }
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> BucketRecord {
        var reader = RecordReader("BucketRecord")
        let first = try reader.readUInt8(bytes)
        let layout = first & ~controlsBit
        guard (layoutVersion...versionedLayoutVersion).contains(layout) else {
            throw RecordDamage("BucketRecord", "its layout version is unknown")
        }
        guard let versioning = BucketVersioning(rawValue: try reader.readUInt8(bytes)) else {
            throw RecordDamage("BucketRecord", "its versioning state is unknown")
        }
        let id = BucketID(try reader.readUInt64(bytes))
        let created = try reader.readUInt64(bytes)
        let ownerID = try reader.readString(bytes)
        let ownerName = try reader.readString(bytes)
        let location = try reader.readString(bytes)
        var versioned: VersioningStart?
        if layout == versionedLayoutVersion {
            versioned = VersioningStart(
                position: CommitPosition(index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes)),
                milliseconds: try reader.readUInt64(bytes))
        }
        var documents: CommitPosition?
        if layout != layoutVersion {
            let position = CommitPosition(index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes))
            if layout == documentedLayoutVersion || position != CommitPosition(index: 0, offset: 0) { documents = position }
        }
        var record = BucketRecord(
            id: id, createdMilliseconds: created, owner: Owner(canonicalID: ownerID, displayName: ownerName),
            versioning: versioning, location: location, documents: documents, versioned: versioned)
        if first != layout {
            record.controls = try BucketControls(&reader, bytes)
            guard !record.controls.isEmpty, record.controls.defaultRetention?.isValid ?? true else {
                throw RecordDamage("BucketRecord", "its controls are empty or invalid")
            }
        }
        try reader.expectEnd(bytes)
        return record
    }
}

/// From here on no version of a bucket goes without being named, but null versions: what was before is not known.
package struct VersioningStart: Hashable, Sendable {
    package var position: CommitPosition
    /// UTC.
    package var milliseconds: UInt64

    package init(position: CommitPosition, milliseconds: UInt64) {
        self.position = position
        self.milliseconds = milliseconds
    }
}

extension BucketReference {
    /// Why the operation may not touch the bucket that has this record.
    /// - Parameter version: of the access records of `scope` in the same state.
    package func refusal(_ record: BucketRecord, access version: CommitPosition?) -> EngineError? {
        if let access, access != version { return .accessChanged }
        if let documents { return documents == record.documents ? nil : .accessChanged }
        guard let requiredOwner else { return nil }
        if record.documents != nil, !ignoresDocuments { return .accessChanged }
        return requiredOwner == record.owner.canonicalID ? nil : EngineError(.accessDenied)
    }
}

extension MetadataChange {
    /// Whether its stored body must survive this failure.
    package func keepsBody(after error: EngineError) -> Bool { error.code == .accessChanged && bucket?.keepsBody == true }
}
