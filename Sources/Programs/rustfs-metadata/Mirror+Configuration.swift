import Addresses
import Engines
import KeyManagement
import Logging
import Mirroring
import S3Requests
import ServerSettings

extension Mirror {
    static func all(in configuration: ServerConfiguration, of engine: some CoordinatedEngine, keys: KeyManager, logger: Logger)
        -> [Mirror]
    {
        configuration.mirrors.map { mirror in
            let settings = MirrorSettings(
                name: mirror.name, bucket: mirror.bucket, prefix: mirror.prefix, url: "\(mirror.server.url)",
                toBucket: mirror.toBucket, copiesDeletions: mirror.copiesDeletions, concurrency: mirror.concurrency,
                mirroredBuckets: Set(configuration.mirrors.map(\.bucket)))
            return Mirror(settings, engine: engine, keys: keys, logger: logger) { try await S3Client(mirror.server) }
        }
    }
}
