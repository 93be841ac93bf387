import Crypto
import NIOPosix
package import ServerSettings
import TextFormats

extension LoadedConfiguration {
    /// Two bytes of a hash of each credential, by its key. That shows all but one in 65,536 differences, and is too little to
    /// single out a secret. It has no salt, because each new one would reveal two more bytes.
    package func secretFingerprints() async -> [String: String]? {
        try? await NIOThreadPool.singleton.runIfActive { [secrets] in
            secrets.mapValues { secret in
                let hash = SHA256.hash(data: Array("rustfs-metadata/doctor/1 \(secret.read())".utf8))
                return String(decoding: Hexadecimal.encode(hash.prefix(2)), as: UTF8.self)
            }
        }
    }
}
