import ConnectionFailures
import S3Requests
import TextFormats

extension S3File {
    /// The error's text, with advice that names this program's options.
    func advise(on error: any Error) -> String {
        let text = explain(error)
        guard text.contains("\(ConnectionFailure.untrustedCertificate)") else { return text }
        return "\(text) (name its CA certificate in AWS_CA_BUNDLE or --s3-ca-cert)"
    }

    /// A reader that misses the bucket is usually asking the wrong server, such as the cluster itself.
    func unreadable(_ name: String, _ error: any Error) -> TransferError {
        var text = advise(on: error)
        if let failure = error as? S3Failure, failure.code == "NoSuchBucket" {
            text =
                "\("\(failure)".printable) (check the bucket's name, and that --s3-endpoint or AWS_ENDPOINT_URL names the server "
                + "with the backups)"
        }
        return TransferError(.unreadable, "\(name) cannot be read: \(text)")
    }
}
