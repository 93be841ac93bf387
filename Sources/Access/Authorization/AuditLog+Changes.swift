import AccessPolicy
import Addresses
package import Logging
package import NIOCore

/// How an audited request ended.
package enum AuditResult: Sendable, Hashable {
    case done
    case failed(code: String)
    /// The change may have been made, or may still be.
    case unknown(code: String)

    package init(_ error: S3Error?) {
        guard let error else {
            self = .done
            return
        }
        self =
            error.isOutcomeUnknown || error.status == .internalServerError
            ? .unknown(code: error.code) : .failed(code: error.code)
    }

    package var text: String {
        switch self {
        case .done: "done"
        case .failed(let code), .unknown(let code): code
        }
    }

    package var isFailure: Bool { if case .failed = self { true } else { false } }

    /// Anybody can fail without a key, and so could fill the log.
    package func isRecorded(for identity: S3Identity) -> Bool {
        !isFailure || !identity.isAnonymous
    }

    func message(done: String, attempt: String) -> Logger.Message {
        switch self {
        case .done: "\(done)"
        case .failed: "\(attempt) failed"
        case .unknown: "\(attempt) may have happened"
        }
    }
}

/// The lines of the operations that their `AuditRule` selects.
extension AuditLog {
    /// One key of a batch.
    package struct Deletion: Sendable {
        let key: String
        let version: String?
        package let result: AuditResult

        package init(key: String, version: String?, result: AuditResult) {
            (self.key, self.version, self.result) = (key, version, result)
        }
    }

    /// A list of keys continues on a new line after this many bytes. With one more key and the other fields, a line then
    /// normally fits into `PIPE_BUF`, so it is written at once and is never mixed with those of the access log.
    private static let listByteCount = 2 << 10
    /// No valid key or name is longer.
    private static let valueByteCountMax = 1024

    /// The fields that say who has asked.
    package static func fields(action: String, by identity: S3Identity, from address: SocketAddress?, requestID: String)
        -> Logger.Metadata
    {
        [
            "action": .string(action), "by": .string(identity.principal.arn ?? "anonymous"), "user": .string(identity.userName),
            "access_key": .string(identity.accessKey), "from": "\(NetworkAddress.text(address))",
            "request-id": .string(requestID),
        ]
    }

    /// - Returns: whether the line was written.
    package func write(
        _ interface: String, action: String, _ facts: ClientRequest, requestID: String, result: AuditResult,
        _ more: Logger.Metadata = [:]
    ) -> Bool {
        var metadata = Self.fields(action: action, facts, requestID: requestID, result: result)
        if !facts.key.isEmpty { metadata["key"] = Self.value(facts.key) }
        if !facts.key.isEmpty, let version = facts.versionText { metadata["version"] = Self.value(version.utf8) }
        if let list = facts.options[.accessControlList] { metadata["acl"] = Self.value(list.utf8) }
        return record(
            result, by: facts.identity, done: "\(interface) access changed", attempt: "\(interface) access change",
            metadata.merging(more) { $1 })
    }

    /// Lists the keys of a batch by their results, as `key` or `key?versionId=…` with spaces between them.
    /// Refused keys get only one line for each error.
    package func write(_ interface: String, action: String, deletions: [Deletion], _ facts: ClientRequest, requestID: String) {
        for (result, group) in Dictionary(grouping: deletions, by: \.result) where result.isRecorded(for: facts.identity) {
            var metadata = Self.fields(action: action, facts, requestID: requestID, result: result)
            if result.isFailure { metadata["count"] = "\(group.count)" }
            var list: [UInt8] = []
            for (position, deletion) in group.enumerated() {
                if !list.isEmpty { list.append(UInt8(ascii: " ")) }
                Self.append(deletion.key, to: &list)
                if let version = deletion.version {
                    list += "?versionId=".utf8
                    Self.append(version, to: &list)
                }
                guard list.count >= Self.listByteCount || position == group.count - 1 else { continue }
                metadata["objects"] = .string(String(decoding: list, as: UTF8.self))
                record(
                    result, by: facts.identity, done: "\(interface) objects deleted", attempt: "\(interface) deletion", metadata
                )
                if result.isFailure { break }
                list = []
            }
        }
    }

    private static func fields(action: String, _ facts: ClientRequest, requestID: String, result: AuditResult)
        -> Logger.Metadata
    {
        var metadata = fields(action: action, by: facts.identity, from: facts.origin.address, requestID: requestID)
        metadata["result"] = .string(result.text)
        if !facts.bucket.isEmpty { metadata["bucket"] = value(facts.bucket.utf8) }
        if facts.bypassesGovernance { metadata["bypass_governance"] = "true" }
        return metadata
    }

    private static func value(_ bytes: some Collection<UInt8>) -> Logger.MetadataValue {
        .string(String(decoding: bytes.prefix(valueByteCountMax), as: UTF8.self))
    }

    private static func append(_ text: String, to list: inout [UInt8]) {
        for byte in text.utf8.prefix(valueByteCountMax) {
            switch byte {
            // The log's own escapes for control characters would make a line up to six times as long.
            case 0...UInt8(ascii: " "), 0x7F, UInt8(ascii: "%"), UInt8(ascii: "?"):
                list += (byte < 16 ? "%0" : "%").utf8
                list += String(byte, radix: 16, uppercase: true).utf8
            default: list.append(byte)
            }
        }
    }
}
