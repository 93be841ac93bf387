import Addresses
import Configuration
import Foundation
import Logging
import NIOPosix
import Notifications
import OpenID
import WebConsole

extension ConsoleSettings {
    /// - Parameter s3Port: on which the S3 endpoint listens.
    init(_ configuration: ServerConfiguration, _ logger: Logger, s3Port: @escaping @Sendable () -> Int) {
        let console = configuration.console
        self.init(
            s3URL: { console.s3URL ?? "\(configuration.tls == nil ? "http" : "https")://{host}:\(s3Port())" },
            disk: { try? await NIOThreadPool.singleton.runIfActive { Disk(at: configuration.dataDirectory) } })
        sharesAddress = console.address == nil
        if !(console.address ?? configuration.admin.address).isLoopback {
            barredKeys = Set(
                ([configuration.s3.root] + configuration.s3.users).filter(\.usesPublicCredentials).map(\.accessKey))
        }
        webhooks = EventTargets(configuration).all.map(\.arn)
        if let signIn = console.openID,
            let provider = configuration.openID.providers.first(where: { $0.issuer == signIn.issuer })
        {
            let client = OpenIDClient(
                OpenIDProvider(provider), id: signIn.clientID, secret: signIn.clientSecret, scopes: signIn.scopes,
                logger: logger)
            openID = (client, signIn.roles)
        }
    }
}

extension ConsoleSettings.Disk {
    /// Blocks.
    fileprivate init?(at path: String) {
        var status = statvfs()
        guard unsafe statvfs(path, &status) == 0 else { return nil }
        // As `df` counts: what is reserved for root is left out.
        let total = status.f_blocks &- status.f_bfree &+ status.f_bavail
        self.init(totalBytes: UInt64(total &* status.f_frsize), availableBytes: UInt64(status.f_bavail &* status.f_frsize))
    }
}
