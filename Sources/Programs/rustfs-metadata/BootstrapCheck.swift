import AccessPolicy
import Addresses
import Authorization
import IAM
import ServerSettings

/// Finds out whether the service would take what `bootstrap` of a configuration has, before anything starts with it.
enum BootstrapCheck {
    static func run(_ configuration: ServerConfiguration, _ report: ServerConfiguration.CheckReport) {
        for (index, policy) in configuration.bootstrap.policies.enumerated() {
            let (place, byteCount) = ("bootstrap.policies[\(index)].document", policy.document.utf8.count)
            guard byteCount <= IAMRequest.documentByteCountMax else {
                report(
                    .error, place, "is \(byteCount) bytes long; the limit for a policy is \(IAMRequest.documentByteCountMax)")
                continue
            }
            do throws(MalformedPolicy) {
                let compiled = try Policy(Array(policy.document.utf8), kind: .identity, name: policy.name)
                warn(of: compiled, at: place, report)
                for warning in compiled.warnings(issuers: configuration.openID.providers.map(\.issuer.name)) {
                    report(.warning, place, "may contain a mistake. \(warning)")
                }
            } catch {
                report(.error, place, "is not a valid policy: \(error)")
            }
        }
        for (index, name) in configuration.bootstrap.bucketNames.enumerated() {
            guard let fault = BucketName.fault(of: name) else { continue }
            report(.error, "bootstrap.bucket_names[\(index)]", "is '\(name)'; it \(fault.rawValue)")
        }
        for (index, bucket) in configuration.bootstrap.buckets.enumerated() {
            // An empty name stands for an error that is already reported.
            if !bucket.name.isEmpty, let fault = BucketName.fault(of: bucket.name) {
                report(.error, "bootstrap.buckets[\(index)].name", "is '\(bucket.name)'; it \(fault.rawValue)")
            }
            guard let policy = bucket.policy else { continue }
            let place = "bootstrap.buckets[\(index)].policy"
            do {
                warn(of: try Policy(Array(policy.utf8), kind: .bucket(bucket.name), name: bucket.name), at: place, report)
            } catch {
                report(.error, place, "is not a valid policy for this bucket: \(error)")
            }
        }
    }

    /// No error: an earlier release may have stored it, and that node must still start.
    private static func warn(of policy: Policy, at place: String, _ report: ServerConfiguration.CheckReport) {
        do { try policy.checkIsEvaluated() } catch {
            report(
                .warning, place,
                "will be rejected unless it is already stored, and nothing that depends on it will be created: \(error)")
        }
    }
}
