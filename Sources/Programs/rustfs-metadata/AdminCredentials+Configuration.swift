import Addresses
import AdminAPI
import Foundation
import Logging
import NIOPosix
import RustFSMetadata
import ServerSettings

extension AdminCredentials {
    init(_ configuration: ServerConfiguration, at address: NetworkAddress, masterSecret: String?, _ logger: Logger) {
        let admin = configuration.admin
        self.init(
            token: admin.token.map { Self.source($0, failure: "The admin token cannot be read", logger) },
            metricsToken: admin.metricsToken.map { Self.source($0, failure: "The metrics token cannot be read", logger) },
            acceptsCertificates: admin.tls?.clientAuthorityFile != nil, isLoopback: address.isLoopback,
            hostNames: Self.hostNames(configuration) + [address.host], aliasSecret: masterSecret)
    }

    /// A file is read anew for each request, so that a token ends when the file has another one. Administrators ask seldom.
    private static func source(_ token: ServerConfiguration.Admin.Token, failure message: Logger.Message, _ logger: Logger)
        -> TokenSource
    {
        switch token {
        case .text(let text): return { .success(Array(text.utf8)) }
        case .file(let path):
            return {
                let found = await Self.token(in: AbsolutePath.of(path))
                if case .failure(let failure) = found {
                    logger.error(message, metadata: ["path": "\(path)", "error": "\(failure.detail)"])
                }
                return found
            }
        }
    }

    /// Names that the operator has given to this node and to those beside it, and the one that the machine has.
    private static func hostNames(_ configuration: ServerConfiguration) -> [String] {
        let nodes = configuration.metadata.replication?.nodes ?? []
        var addresses = nodes.map(\.address)
        if let own = configuration.metadata.replication?.advertisedAddress { addresses.append(own) }
        return configuration.admin.hosts + configuration.s3.domains
            + addresses.map(\.host) + [ProcessInfo.processInfo.hostName]
    }

    private static func token(in path: String) async -> Result<[UInt8], AdminCredentialsFailure> {
        do {
            return .success(
                try await NIOThreadPool.singleton.runIfActive { Array(try CredentialFile.adminToken(path).secret.utf8) })
        } catch {
            return .failure(AdminCredentialsFailure(detail: (error as? ValueProblem)?.message ?? "\(error)"))
        }
    }
}
