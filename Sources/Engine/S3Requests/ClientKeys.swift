import Engines
import NIOPosix
import SavedFiles
import Synchronization
import TextFormats

/// The keys and the session token that requests are signed with. Keys in files can be replaced while the program runs, and those
/// of a web identity are renewed.
package final class ClientKeys: Sendable {
    package enum Source: Sendable {
        case text(String)
        case file(String)
    }

    struct Credentials: Sendable, Equatable {
        var access: String
        var secret: String
        var token: String?
    }

    private enum Origin {
        case given(access: Source, secret: Source, token: Source?)
        case assumed(WebIdentity)
    }

    private struct State {
        var latest: Credentials
        /// The last that the server took. Only the server can tell that a file is half written, or newer than the others.
        var accepted: Credentials?
        /// What the server refused while it still took `accepted`.
        var refused: Credentials?
        var readAt = ContinuousClock.now
        var problem: String?
    }

    private static let ageMax = Duration.seconds(10)
    /// Session tokens have several thousand characters, and may be saved as UTF-16.
    private static let fileByteCountMax = 64 << 10

    private let origin: Origin
    private let state: Mutex<State>

    package init(access: Source, secret: Source, token: Source? = nil) async throws(S3Failure) {
        let credentials = try await Self.read(access, secret, token)
        origin = .given(access: access, secret: secret, token: token)
        state = Mutex(State(latest: credentials))
    }

    package init(_ identity: WebIdentity) {
        origin = .assumed(identity)
        state = Mutex(State(latest: identity.credentials))
    }

    /// Why what the files hold is not in use.
    var problem: String? {
        state.withLock { $0.problem ?? ($0.refused == $0.latest ? "the store refuses the keys in the files" : nil) }
    }

    /// Makes a request, and repeats it if it is refused and there are other credentials to try.
    /// - Parameter mayRepeat: if not, such a refusal is transient, and the next call uses the others.
    func signing<Value>(mayRepeat: Bool, _ request: (Credentials) async throws -> Value) async throws -> Value {
        if case .assumed(let identity) = origin { return try await identity.signing(mayRepeat: mayRepeat, request) }
        let isFresh = await reload(after: Self.ageMax)
        var credentials = state.withLock { state in
            (mayRepeat && isFresh) || state.refused != state.latest ? state.latest : state.accepted ?? state.latest
        }
        var tried: [Credentials] = []
        var otherCause: S3Failure?
        while true {
            do {
                let value = try await request(credentials)
                state.withLock { state in
                    if credentials == state.latest { (state.accepted, state.refused) = (credentials, nil) }
                    if tried.contains(state.latest) { state.refused = state.latest }
                }
                return value
            } catch let failure as S3Failure where [400, 401, 403].contains(failure.status) {
                // An expired token gets 400, and the answer to a HEAD has no code that would say so.
                if tried.isEmpty { await reload(after: .zero) }
                tried.append(credentials)
                // A full store must not look like one that refuses our keys.
                if OutsideStoreError(failure, readsKey: false).kind != .denied { otherCause = otherCause ?? failure }
                let known = state.withLock { [$0.latest, $0.accepted ?? $0.latest] }
                guard let next = known.first(where: { !tried.contains($0) }) else { throw otherCause ?? failure }
                guard mayRepeat else {
                    state.withLock { $0.refused = credentials }
                    throw S3Failure(failure.description, kind: .unreachable)
                }
                credentials = next
            }
        }
    }

    /// A file may be missing or empty while it is being replaced, so the last usable keys stay in use.
    /// - Returns: whether it was time to read.
    @discardableResult
    func reload(after age: Duration) async -> Bool {
        let isDue = state.withLock { state in
            guard state.readAt.duration(to: .now) >= age else { return false }
            state.readAt = .now
            return true
        }
        guard isDue, case .given(let access, let secret, let token) = origin else { return false }
        do throws(S3Failure) {
            let credentials = try await Self.read(access, secret, token)
            state.withLock { ($0.latest, $0.problem) = (credentials, nil) }
        } catch {
            let problem = error.description
            if !Task.isCancelled { state.withLock { $0.problem = problem } }
        }
        return true
    }

    private static func read(_ access: Source, _ secret: Source, _ token: Source?) async throws(S3Failure) -> Credentials {
        var credentials = Credentials(access: try await read(access), secret: try await read(secret))
        if let token { credentials.token = try await read(token) }
        return credentials
    }

    static func read(_ source: Source, noun: String = "key") async throws(S3Failure) -> String {
        switch source {
        case .text(let text): return text
        case .file(let path):
            let text: String
            do {
                text = try await NIOThreadPool.singleton.runIfActive {
                    try SavedFile(path, byteCountMax: fileByteCountMax).text()
                }
            } catch { throw S3Failure("the \(noun) file '\(path)' \(error)") }
            let key = text.withoutSurroundingSpace
            guard isKey(key) else { throw S3Failure("the \(noun) file '\(path)' must contain one \(noun) and nothing else") }
            return key
        }
    }

    package static func isKey(_ text: String) -> Bool { !text.isEmpty && text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F } }
}
