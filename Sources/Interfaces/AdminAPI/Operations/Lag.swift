import AdminDocuments
import NIOHTTP1

extension AdminRoute {
    static let lag = AdminRoute(.GET, "/metadata/lag", action: "lag", audit: .withCredentials) { call throws(AdminError) in
        AdminJSON.encode(LagDocument(try await call.cluster.clusterStatus()))
    }
}
