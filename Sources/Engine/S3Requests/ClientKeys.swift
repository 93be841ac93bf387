import NIOPosix
import SavedFiles
import Synchronization
import TextFormats

/// The access key and the secret key that requests are signed with. Keys in files can be replaced while the program runs.
package final class ClientKeys: Sendable {
    package enum Source: Sendable {
        case text(String)
        case file(String)
    }

    struct Pair: Sendable, Equatable {
        var access: String
        var secret: String
    }

    private struct State {
        var pair: Pair
        var readAt = ContinuousClock.now
        var problem: String?
    }

    private static let ageMax = Duration.seconds(10)

    private let access: Source
    private let secret: Source
    private let state: Mutex<State>

    package init(access: Source, secret: Source) async throws(S3Failure) {
        let pair = try await Self.read(access, secret)
        self.access = access
        self.secret = secret
        state = Mutex(State(pair: pair))
    }

    /// Why the files could not be read the last time.
    var problem: String? { state.withLock { $0.problem } }

    /// A file may be missing or empty while it is being replaced, so the last usable keys stay in use.
    func current(afresh: Bool = false) async -> Pair {
        let isDue = state.withLock { state in
            guard afresh || state.readAt.duration(to: .now) > Self.ageMax else { return false }
            state.readAt = .now
            return true
        }
        if isDue {
            do throws(S3Failure) {
                let pair = try await Self.read(access, secret)
                state.withLock { $0 = State(pair: pair) }
            } catch {
                let problem = error.description
                if !Task.isCancelled { state.withLock { $0.problem = problem } }
            }
        }
        return state.withLock { $0.pair }
    }

    private static func read(_ access: Source, _ secret: Source) async throws(S3Failure) -> Pair {
        Pair(access: try await read(access), secret: try await read(secret))
    }

    private static func read(_ source: Source) async throws(S3Failure) -> String {
        switch source {
        case .text(let text): return text
        case .file(let path):
            let text: String
            do {
                text = try await NIOThreadPool.singleton.runIfActive { try SavedFile(path, byteCountMax: 4096).text() }
            } catch { throw S3Failure("the key file '\(path)' \(error)") }
            let key = text.withoutSurroundingSpace
            guard isKey(key) else { throw S3Failure("the key file '\(path)' must contain one key and nothing else") }
            return key
        }
    }

    package static func isKey(_ text: String) -> Bool { !text.isEmpty && text.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F } }
}
