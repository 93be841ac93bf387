package import MetadataState
import TextFormats

extension Moment {
    /// What clients and error messages call it.
    package static let parameterName = "x-rustfs-as-of"

    /// An index of the log, or a time with its zone.
    package init?(_ text: String) {
        if let index = UInt64(text) {
            self = .index(index)
        } else if let time = ISODate.milliseconds(text) ?? WrittenTime.rfc3339(text).flatMap(ISODate.milliseconds) {
            self = .time(time)
        } else {
            return nil
        }
    }

    /// Equal for equal moments, however the client wrote them.
    package var text: String {
        switch self {
        case .index(let index): String(index)
        case .time(let time): ISODate.text(milliseconds: time)
        }
    }
}

extension ClientRequest {
    /// The moment that `x-rustfs-as-of` names.
    ///
    /// Whatever cannot look back must not answer as if it had.
    /// - Throws: `InvalidRequest`; `InvalidArgument` for a time that is still to come.
    package func checkedMoment(_ moment: Moment?, operationName: String? = nil) throws(S3Error) -> Moment? {
        guard let moment else { return nil }
        let header = Moment.parameterName
        guard operation.has(.looksBack) else {
            throw .invalidRequest(
                "\(operationName ?? operation.name) does not support point-in-time reads. "
                    + "Only GetObject, HeadObject, ListObjects and ListObjectsV2 accept \(header)."
            )
        }
        if versionText != nil { throw .invalidRequest("Cannot specify both \(header) and versionId.") }
        if case .time(let time) = moment, time > nowMilliseconds {
            throw .invalidArgument("The time is in the future.", name: header, value: moment.text)
        }
        return moment
    }
}
