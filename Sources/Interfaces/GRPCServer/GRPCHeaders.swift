package import Synchronization

/// The headers of a call. What a connection repeats is shared between its calls, and so takes no allocation.
package struct GRPCHeaders: Sendable {
    struct Field: Sendable {
        let name: String
        let value: String
    }

    package internal(set) var path = ""
    /// Nil: there is no `authorization` header.
    package internal(set) var credentials: GRPCCredentials?
    /// `x-rustfs-request-id`
    package internal(set) var requestID: String?
    /// `x-rustfs-attempt`
    package internal(set) var attempt: String?
    /// `x-rustfs-session`
    package internal(set) var session: String?
    /// `x-rustfs-call`
    package internal(set) var sessionCall: String?
    package internal(set) var userAgent: String?
    /// `x-rustfs-cluster-id`: the cluster that the call is meant for.
    package internal(set) var clusterID: String?
    var others: [Field] = []

    /// - Parameter name: in lower case. `grpc-timeout` is not kept, because it becomes the call's deadline.
    package func first(name: String) -> String? {
        switch name {
        case ":path": path
        case "authorization": credentials?.authorization
        case "x-amz-security-token": credentials?.securityToken
        case "x-rustfs-request-id": requestID
        case "x-rustfs-attempt": attempt
        case "x-rustfs-call": sessionCall
        default: others.first { $0.name == name }?.value
        }
    }
}

/// What a caller presents. Calls get the same object for as long as their connection repeats both headers.
package final class GRPCCredentials: Sendable {
    package let authorization: String
    /// `x-amz-security-token`
    package let securityToken: String?
    /// For the service, which may keep here what it has decoded of the two.
    package let parsed = Mutex<(any AnyObject & Sendable)?>(nil)

    init(authorization: String, securityToken: String?) {
        self.authorization = authorization
        self.securityToken = securityToken
    }
}
