import NIOHTTP1

extension AdminRoute {
    /// The documented GET form of `verify`. It writes to the log, so no foreign web page may cause it.
    static let verifyByGet = AdminRoute(
        .GET, verify.path, action: verify.action, audit: .always, refusesCrossSite: true,
        perform: { call throws(AdminError) in
            var call = call
            call.body = Array("{}".utf8)
            return try await verify.perform(call)
        })
}
