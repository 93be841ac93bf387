import S3API

/// The targets of the configuration, for requests that name them.
package struct EventTargets: NotificationTargets {
    package let all: [any EventTarget]

    package init(_ all: [any EventTarget]) { self.all = all }

    package func contains(_ arn: String) -> Bool { all.contains { $0.arn == arn } }

    package func test(_ arn: String, bucket: String, requestID: String, nowMilliseconds: UInt64) async -> String? {
        guard let target = all.first(where: { $0.arn == arn }) else { return "there is no such target" }
        let message = EventMessage.test(bucket: bucket, requestID: requestID, nowMilliseconds: nowMilliseconds)
        do throws(DeliveryProblem) { try await target.take(message) } catch { return error.description }
        return nil
    }
}
