import Addresses
import FileAccess
import Logging
import NIOPosix
import Notifications
import OpenID
import ServerSettings
import WebConsole

extension ConsoleSettings {
    /// - Parameter s3Port: on which the S3 endpoint listens.
    init(_ configuration: ServerConfiguration, _ logger: Logger, s3Port: @escaping @Sendable () -> Int) {
        let console = configuration.console
        self.init(
            s3URL: { console.s3URL ?? "\(configuration.tls == nil ? "http" : "https")://{host}:\(s3Port())" },
            freeByteCount: {
                try? await NIOThreadPool.singleton.runIfActive {
                    try POSIXFileSystem().availableByteCount(at: configuration.metadata.local.kvPath)
                }
            })
        reservedByteCount = configuration.storage.reservedBytes
        sharesAddress = console.address == nil
        let admin = configuration.admin
        let isPrivate = (console.address ?? admin.address).isLoopback && admin.hosts.isEmpty
        publicKeys = Set(configuration.publishedKeys.map(\.accessKey))
        if !isPrivate || admin.token != nil || admin.tls?.clientAuthorityFile != nil {
            barredKeys = publicKeys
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
