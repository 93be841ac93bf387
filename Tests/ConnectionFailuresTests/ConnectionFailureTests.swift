import ConnectionFailures
import Glibc
import NIOCore
import Testing

/// Those of TLS are provoked with real servers, in `EndToEndTests/test_admin.py`.
@Suite("Failures of connections are told in plain words")
struct ConnectionFailureTests {
    @Test(
        "Errors of the system",
        arguments: [
            (ECONNREFUSED, "it cannot be reached: connection refused"),
            (EHOSTUNREACH, "it cannot be reached: no route to host"),
            (ECONNRESET, "the connection was closed"), (EMFILE, "the connection failed: too many open files"),
        ])
    func system(code: Int32, text: String) {
        #expect(ConnectionFailure(IOError(errnoCode: code, reason: "connect(descriptor:addr:size:)"))?.description == text)
    }

    @Test("Other errors are left to the caller")
    func other() { #expect(ConnectionFailure(CancellationError()) == nil) }
}
