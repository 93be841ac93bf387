import FeedDelivery
import S3API

/// The targets of the configuration, for requests that name them.
package struct EventTargets: NotificationTargets {
    package let all: [any EventTarget]

    package init(_ all: [any EventTarget]) { self.all = all }

    /// MinIO takes a name from the end of a variable, usually in upper case. So the case counts only where it tells targets apart.
    package func resolve(_ arn: String) -> String? {
        guard let name = WebhookARN.name(in: arn) else { return nil }
        let similar = all.filter { $0.name.lowercased() == name.lowercased() }
        return similar.first { similar.count == 1 || $0.name == name }?.arn
    }

    package func test(_ arn: String, bucket: String, requestID: String, nowMilliseconds: UInt64) async -> String? {
        guard let target = all.first(where: { $0.arn == arn }) else { return "there is no such target" }
        let message = EventMessage.test(bucket: bucket, requestID: requestID, nowMilliseconds: nowMilliseconds)
        do throws(DeliveryProblem) { try await target.take(message) } catch { return error.description }
        return nil
    }
}
