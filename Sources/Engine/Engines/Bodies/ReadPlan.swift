import BodyIdentity
import MetadataState

/// The bytes of a version that a caller is going to read, in order. A distant store is asked for exactly these, and ahead of time.
package struct ReadPlan: Sendable {
    let content: ObjectContent
    let range: Range<UInt64>

    /// The range within each stored body. It is computed lazily, since an object may have 10,000 parts.
    var spans: some Sequence<(body: StoredBody, range: Range<UInt64>)> {
        sequence(state: range.lowerBound) { offset -> (body: StoredBody, range: Range<UInt64>)? in
            while offset < range.upperBound {
                let part = content.segment(at: offset)
                let within = offset - part.start..<min(part.length, range.upperBound - part.start)
                offset = part.start + part.length
                if case .stored(let body) = part.place { return (body, within) }
            }
            return nil
        }
    }
}
