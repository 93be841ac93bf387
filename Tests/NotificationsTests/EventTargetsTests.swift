import FeedDelivery
import Notifications
import Testing

@Suite("Clients name a target")
struct EventTargetsTests {
    private struct Target: EventTarget {
        let name: String
        var arn: String { "arn:rustfs:sqs:here:\(name):webhook" }
        let limits = DeliveryLimits(batchSize: 1, concurrency: 1, timeout: .seconds(1))

        func take(_ message: [UInt8]) async throws(DeliveryProblem) { Issue.record("nothing is sent") }
    }

    /// ARNs, and the target that each names.
    static let examples: [(String, String?)] = [
        ("arn:rustfs:sqs:here:primary:webhook", "primary"), ("arn:rustfs:sqs::primary:webhook", "primary"),
        ("arn:minio:sqs::PRIMARY:webhook", "primary"), ("arn:minio:sqs:eu-west-1:_:webhook", "_"),
        ("arn:minio:sqs::twin:webhook", "twin"), ("arn:minio:sqs::TWIN:webhook", "TWIN"), ("arn:minio:sqs::Twin:webhook", nil),
        ("arn:minio:sqs::other:webhook", nil), ("arn:minio:sqs:::webhook", nil), ("arn:minio:sqs::primary:amqp", nil),
        ("arn:minio:sns::primary:webhook", nil), ("arn:aws:sqs::primary:webhook", nil), ("primary", nil),
        ("arn:minio:sqs::primary:webhook:", nil), ("arn:minio:sqs:a b:primary:webhook", nil),
        ("arn:minio:sqs:</:primary:webhook", nil), ("arn:minio:sqs:\(String(repeating: "a", count: 65)):primary:webhook", nil),
    ]

    @Test("The forms of MinIO and RustFS lead to its own ARN", arguments: examples)
    func resolve(arn: String, name: String?) {
        let targets = EventTargets(["primary", "_", "twin", "TWIN"].map { Target(name: $0) })
        #expect(targets.resolve(arn) == name.map { Target(name: $0).arn })
    }
}
