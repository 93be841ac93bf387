import Dispatch
import FileAccess
import Glibc

/// A pipe or a file that is used from front to back.
final class Descriptor: Sendable {
    private static let pieceByteCount = 256 << 10

    private let number: Int32
    private let name: String

    init(_ number: Int32, name: String) { (self.number, self.name) = (number, name) }

    deinit { if number > STDERR_FILENO { close(number) } }

    /// Waits for the writer of a named pipe.
    static func reading(_ path: String) async throws -> Descriptor {
        try await blocking {
            let number = unsafe open(path, O_RDONLY | O_CLOEXEC)
            guard number >= 0 else { throw FileSystemError(number: errno, operation: "open", path: path) }
            return Descriptor(number, name: path)
        }
    }

    /// Nil unless it is a regular file.
    var byteCount: UInt64? {
        var status = stat()
        guard unsafe fstat(number, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
        return UInt64(status.st_size)
    }

    /// Nil at the end.
    func read() async throws -> [UInt8]? {
        try await Self.blocking { [self] () throws -> [UInt8]? in
            var bytes = [UInt8](repeating: 0, count: Self.pieceByteCount)
            let count = try whenReady(POLLIN, "read") { unsafe Glibc.read(number, &bytes, Self.pieceByteCount) }
            return count == 0 ? nil : Array(bytes.prefix(count))
        }
    }

    func write(_ bytes: [UInt8]) async throws {
        try await Self.blocking { [self] in
            var rest = bytes
            while !rest.isEmpty {
                let count = try whenReady(POLLOUT, "write") { unsafe Glibc.write(number, rest, rest.count) }
                rest = Array(rest.dropFirst(count))
            }
        }
    }

    func synchronizeIfFile() throws {
        if byteCount != nil, fsync(number) != 0 { throw FileSystemError(number: errno, operation: "fsync", path: name) }
    }

    /// The parent process may have made the descriptor non-blocking.
    private func whenReady(_ event: Int32, _ operation: String, _ call: () -> Int) throws -> Int {
        while true {
            let count = call()
            if count >= 0 { return count }
            guard errno == EINTR || errno == EAGAIN else {
                throw FileSystemError(number: errno, operation: operation, path: name)
            }
            var wanted = pollfd(fd: number, events: Int16(event), revents: 0)
            _ = unsafe poll(&wanted, 1, -1)
        }
    }

    /// A cancelled task does not wait for the work, because a pipe can block forever.
    static func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
        try Task.checkCancellation()
        let (results, continuation) = AsyncStream<Result<Value, any Error>>.makeStream()
        DispatchQueue.global().async { continuation.yield(Result { try work() }) }
        for await result in results { return try result.get() }
        throw CancellationError()
    }
}
