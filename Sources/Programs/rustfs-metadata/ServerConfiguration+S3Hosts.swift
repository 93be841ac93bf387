import Addresses
import AdminAPI
import Foundation
import HTTP1Server
import NIOHTTP1
import S3API
import ServerSettings

extension ServerConfiguration {
    /// A web page can sign with published keys, so while they are in force, S3 answers only to this machine's own names.
    /// Nil: any host will do.
    var s3HostCheck: (@Sendable (HTTPRequest) -> Bool)? {
        if publishedKeys.isEmpty { return nil }
        // Clients of S3 Control put the account's number before `localhost` or the address.
        let own = ["localhost", s3.address.host, ProcessInfo.processInfo.hostName]
        let hosts = AdminHosts(names: own + admin.hosts + s3.domains, isLoopback: true)
        let domains = S3Domains(s3.domains)
        return { request in
            hosts.accepts(hostOf: request) || domains.bucket(host: request.headers.first(name: "host") ?? "") != nil
        }
    }
}
