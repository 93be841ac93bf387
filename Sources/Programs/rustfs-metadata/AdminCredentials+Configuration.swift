import Addresses
import AdminAPI
import Foundation
import Logging
import NIOPosix
import RustFSMetadata
import ServerSettings

extension AdminCredentials {
    /// A file is read anew for each request, so that a token ends when the file has another one. Administrators ask seldom.
    init(_ configuration: ServerConfiguration, at address: NetworkAddress, _ logger: Logger) {
        let admin = configuration.admin
        let source: TokenSource? =
            switch admin.token {
            case nil: nil
            case .text(let text): { .success(Array(text.utf8)) }
            case .file(let path):
                {
                    let token = await Self.token(in: AbsolutePath.of(path))
                    if case .failure(let failure) = token {
                        logger.error(
                            "The admin token cannot be read",
                            metadata: ["path": "\(path)", "error": "\(failure.detail)"])
                    }
                    return token
                }
            }
        self.init(
            token: source, acceptsCertificates: admin.tls?.clientAuthorityFile != nil, isLoopback: address.isLoopback,
            hostNames: Self.hostNames(configuration) + [address.host])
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
