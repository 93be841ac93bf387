import Addresses
import ConnectionFailures
import FoundationEssentials
import MetadataState
import NIOPosix
package import ReplicaCore
import Replication
import SavedFiles
import TextFormats
import WebRequests

/// Why a cluster has not admitted a node.
package struct JoinFailure: Error, CustomStringConvertible {
    package let description: String
    /// Asking again may help. The cluster may even have admitted the node.
    package let isPassing: Bool

    init(_ reason: String, isPassing: Bool = false) {
        description = "cannot join the cluster: \(reason)"
        self.isPassing = isPassing
    }
}

extension ClusterConfiguration.Invitation {
    private struct Refusal: Decodable {
        var code: String
        var message: String
    }

    /// Asks once, and writes nothing.
    ///
    /// - Parameters:
    ///   - id: nil: the cluster assigns one.
    ///   - current: the cluster whose state the node has.
    package func ask(id: UInt64?, in current: ClusterID? = nil, incarnation: Incarnation, _ cluster: ClusterConfiguration)
        async throws(JoinFailure)
        -> JoinRecord
    {
        let token: JoinSecret
        do { token = try await NIOThreadPool.singleton.runIfActive { try secret() } } catch {
            throw error as? JoinFailure ?? JoinFailure("\(error)", isPassing: true)
        }
        let digits = String(incarnation.rawValue, radix: 16)
        var request = Request(
            address: cluster.ownAddress, incarnation: String(repeating: "0", count: 16 - digits.count) + digits,
            supportedVersion: cluster.version.rawValue, site: cluster.site, zone: cluster.zone, id: id,
            clusterId: current.map { "\($0)" })
        let answer: Answer
        switch route {
        case .server(let url, _, let authorityFile): answer = try await Self.post(request, to: url, token, authorityFile)
        case .call(_, let send):
            request.token = token.text
            do { answer = try await send(request) } catch {
                guard let known = error as? MetadataError else { throw JoinFailure("\(error)", isPassing: true) }
                let passing: [MetadataError.Code] = [.timeout, .busy, .unavailable, .outcomeUnknown]
                throw JoinFailure(known.message, isPassing: passing.contains(known.code))
            }
        }
        let ids = Set(answer.members.map(\.id))
        guard let clusterID = UInt64(answer.clusterId), let role = MemberRole(name: answer.role), answer.id > 0,
            MemberProfile.isValid(name: answer.site), ids.count == answer.members.count, !ids.contains(0),
            ids.contains(where: { $0 != answer.id }),
            answer.members.allSatisfy({ $0.id == answer.id || (try? NetworkAddress(ofPeer: $0.address)) != nil })
        else { throw JoinFailure("its answer is not valid") }
        return JoinRecord(
            stage: .admitted, incarnation: incarnation.rawValue, id: answer.id, clusterID: clusterID,
            tokenClusterID: id == nil ? token.cluster.rawValue : nil, isReader: role == .reader, site: answer.site,
            zone: cluster.zone ?? "",
            address: request.address, members: answer.members)
    }

    /// Blocks. The file is read each time, so that a new token needs no restart.
    func secret() throws(JoinFailure) -> JoinSecret {
        switch route {
        case .call(let text, _):
            guard let secret = JoinSecret(parsing: text) else { throw JoinFailure("the token is not a join token") }
            return secret
        case .server(_, let path, _):
            let text: String
            do { text = try SavedFile(path, byteCountMax: 4096).text() } catch { throw JoinFailure("'\(path)' \(error)") }
            guard let secret = JoinSecret(parsing: text.withoutSurroundingSpace) else {
                throw JoinFailure(
                    "'\(path)' must contain a whole join token and nothing else; create one with `rustfs-admin autopilot token`"
                )
            }
            return secret
        }
    }

    private static func post(_ request: Request, to url: String, _ token: JoinSecret, _ authorityFile: String?)
        async throws(JoinFailure) -> Answer
    {
        let (encoder, decoder) = (JSONEncoder(), JSONDecoder())
        encoder.keyEncodingStrategy = .convertToSnakeCase
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        var web: WebRequest
        do {
            web = WebRequest(WebOrigin(try ServiceURL(s3Endpoint: url)), target: "/join")
            web.body = Array(try encoder.encode(request))
        } catch { throw JoinFailure("the URL \(error)") }
        web.headers = [("Authorization", "Bearer \(token.text)"), ("Content-Type", "application/json")]
        web.authorityFile = authorityFile
        // The nodes of a cluster reach each other directly.
        web.policy.proxy = nil
        if let authorityFile {
            // As a failure of the request, this would be retried without end.
            do { try await NIOThreadPool.singleton.runIfActive { _ = try PEMFile.certificates(authorityFile) } } catch {
                throw JoinFailure("the CA file '\(authorityFile)' \(error)")
            }
        }
        let reply: WebRequest.Answer
        do throws(WebFailure) { reply = try await web.send() } catch {
            throw JoinFailure("\(url): \(error)", isPassing: isPassing(error))
        }
        if reply.status == 200, let answer = try? decoder.decode(Answer.self, from: Data(reply.body)) { return answer }
        let refusal = try? decoder.decode(Refusal.self, from: Data(reply.body))
        if reply.status >= 500 || reply.status == 429 || refusal?.code == "Busy" {
            throw JoinFailure(
                "\(url): \(refusal?.message.printable ?? "status \(reply.status)")", isPassing: reply.status != 501)
        }
        guard let refusal, reply.status != 404 else {
            throw JoinFailure("\(url) is not the admin address of a cluster that supports joining (status \(reply.status))")
        }
        throw JoinFailure("\(url): \(refusal.message.printable)")
    }

    /// A name that does not resolve counts as passing, because it may appear only once a node is ready.
    private static func isPassing(_ failure: WebFailure) -> Bool {
        switch failure.cause {
        case .notHTTP, .connection(.notTLS), .connection(.untrustedCertificate), .connection(.certificateOfAnotherHost),
            .connection(.ourCertificateRefused), .connection(.tls):
            false
        case .connection, .timedOut, .other: true
        }
    }
}
