import Addresses
import S3Requests
import ServerSettings

extension S3Client {
    init(_ from: ServerConfiguration.OtherServer) async throws(S3Failure) {
        func source(_ key: ServerConfiguration.ClientCredentials.Key) -> ClientKeys.Source {
            switch key {
            case .text(let text): .text(text)
            case .file(let path): .file(path)
            }
        }
        let given = from.credentials
        let keys = try await ClientKeys(
            access: source(given.accessKey), secret: source(given.secretKey), token: given.sessionToken.map(source))
        try await self.init(from.url, hostedBucket: nil, region: from.region, keys: keys, authorityFile: from.authorityFile)
    }
}
