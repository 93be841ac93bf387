import TextFormats

/// What an identity policy may have, as on AWS, although it is probably a mistake.
extension Policy {
    private static let warningCountMax = 10

    /// Sentences for the policy's author, in printable ASCII.
    /// - Parameter issuers: of the OpenID providers that the service trusts, without `https://`.
    package func warnings(issuers: [String]) -> [String] {
        guard kind == .identity else { return [] }
        var warnings: [String] = []
        for (place, statement) in statements.enumerated() {
            let start = "Statement \(place + 1):"
            if let key = statement.claim(ofNoneOf: issuers) {
                warnings.append("\(start) no session has \(key.text.inASCII), because no such OpenID provider is configured.")
            }
            for action in statement.misplacedActions {
                let form =
                    action.subject == .bucket ? "a bucket, such as arn:aws:s3:::name" : "objects, such as arn:aws:s3:::name/*"
                warnings.append("\(start) \(action.name) applies to none of its resources. It requires \(form).")
            }
            for name in statement.actionNames where warnings.count < Self.warningCountMax && Action(name: name) == nil {
                guard (try? ActionSet([name], in: kind))?.isEmpty == true else { continue }
                let hint = Action(probablyMeantBy: name).map { " Did you mean \($0.name)?" } ?? ""
                warnings.append("\(start) \(name.inASCII) matches no action of this service.\(hint)")
            }
        }
        return Array(warnings.prefix(Self.warningCountMax))
    }
}

extension Action {
    /// Operations of S3 whose action has another name.
    private static let ofOperations: [String: Action] = [
        "s3:headbucket": .listBucket, "s3:listobjects": .listBucket, "s3:listobjectsv2": .listBucket,
        "s3:listbuckets": .listAllMyBuckets, "s3:listobjectversions": .listBucketVersions,
        "s3:listmultipartuploads": .listBucketMultipartUploads, "s3:listparts": .listMultipartUploadParts,
        "s3:headobject": .getObject, "s3:copyobject": .putObject, "s3:createmultipartupload": .putObject,
        "s3:uploadpart": .putObject, "s3:uploadpartcopy": .putObject, "s3:completemultipartupload": .putObject,
        "s3:deletebucketcors": .putBucketCORS, "s3:deletebuckettagging": .putBucketTagging,
        "s3:listreleasedbodies": .readReleasedBodies,
    ]

    /// The action of the operation with that name, or else the one that is at most two typing errors away.
    fileprivate init?(probablyMeantBy written: String) {
        let name = written.lowercased()
        if let action = Self.ofOperations[name] {
            self = action
            return
        }
        let near = Self.named.filter { abs($0.key.utf8.count - name.utf8.count) <= 2 }.map { other in
            (distance: NameSuggestion.distance(from: name, to: other.key), action: other.value)
        }
        guard let best = near.min(by: { ($0.distance, $0.action.rawValue) < ($1.distance, $1.action.rawValue) }),
            best.distance <= 2
        else { return nil }
        self = best.action
    }
}

extension String {
    /// Safe for a terminal and for XML.
    fileprivate var inASCII: String {
        String(decoding: utf8.prefix(128).map { $0 >= 0x20 && $0 < 0x7F ? $0 : UInt8(ascii: "?") }, as: UTF8.self)
    }
}
