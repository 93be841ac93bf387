package import NIOCore
import Synchronization

/// Collects what the layers that handle a request learn about it, for its record. Any thread.
package final class RequestNotes: Sendable {
    /// What the request names. Each text may be empty.
    package struct Subject: Sendable {
        package var bucket, key, version, source: String

        package init(bucket: String = "", key: String = "", version: String = "", source: String = "") {
            (self.bucket, self.key) = (Self.bounded(bucket), Self.bounded(key))
            (self.version, self.source) = (Self.bounded(version), Self.bounded(source))
        }

        /// No valid name is cut. An invalid one can have megabytes, and the notes outlive the message that the budget counts.
        private static func bounded(_ text: String) -> String {
            text.utf8.count <= 1280 ? text : String(decoding: text.utf8.prefix(1280), as: UTF8.self)
        }
    }

    package struct Facts: Sendable {
        package var timing: RequestTiming
        /// Set once the caller is authenticated. The interface chooses the type.
        package var caller: (any Sendable)?
        package var subject: Subject?
        package var level: AnsweredLevel?
        package var isAudited = false
        package var deleteMarker: RequestRecord.MarkerChange?
    }

    /// Tells the client the id. `x-rustfs-request-id` is taken: clients choose that one, to make retries safe.
    package static let idHeader = "x-amz-request-id"
    private static let counter = Atomic<Int>(.random(in: .min ... .max))

    private let number: Int
    package let hub: RequestHub
    package let begin: NIODeadline
    private let facts: Mutex<Facts>

    package init(hub: RequestHub, begin: NIODeadline = .now()) {
        number = Self.counter.wrappingAdd(1, ordering: .relaxed).newValue
        self.hub = hub
        self.begin = begin
        facts = Mutex(Facts(timing: RequestTiming(begin: begin)))
    }

    /// The hash hides how many requests others have made. A string of 15 digits needs no allocation.
    package var id: String {
        let hash = UInt(bitPattern: number.hashValue)
        return String(hash >> 4 | 1 << 59, radix: 16, uppercase: true)
    }

    /// Whether the request has a record or an audit line, if it ends now.
    package var isRecorded: Bool {
        hub.wants(nanoseconds: UInt64(clamping: (NIODeadline.now() - begin).nanoseconds)) || withFacts { $0.isAudited }
    }

    package func withFacts<Value: Sendable>(_ body: (inout Facts) -> Value) -> Value { facts.withLock { body(&$0) } }

    package var clock: PhaseClock { withFacts { $0.timing.clock() } }

    /// Counts a wait that ends now, unless it is too short to be worth a clock.
    package func waited(_ phase: Phase, since start: NIODeadline) {
        if NIODeadline.now() - start >= .milliseconds(1) { withFacts { $0.timing.waited(phase, since: start) } }
    }

    /// The record of the request, which ends now. Nil if nobody wants it.
    package func record(interface: RequestRecord.Interface, operation: String, status: Int) -> RequestRecord? {
        let end = NIODeadline.now()
        let duration = UInt64(clamping: (end - begin).nanoseconds)
        guard hub.wants(nanoseconds: duration) else { return nil }
        let known = withFacts { $0 }
        var record = RequestRecord(
            interface: interface, operation: operation, requestID: id, status: status, durationNanoseconds: duration)
        if let subject = known.subject {
            let texts = [subject.bucket, subject.key, subject.version, subject.source].map { $0.isEmpty ? nil : $0 }
            (record.bucket, record.key, record.version, record.source) = (texts[0], texts[1], texts[2], texts[3])
        }
        (record.isAudited, record.deleteMarker) = (known.isAudited, known.deleteMarker)
        if hub.wantsPhases(nanoseconds: duration) { record.phases = known.timing.phases(until: end) }
        return record
    }
}
