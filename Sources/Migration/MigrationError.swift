/// Why something was not read or copied.
package struct MigrationError: Error, CustomStringConvertible {
    package enum Kind: Sendable, Equatable {
        /// No answer, or not all of it.
        case unreachable
        /// A server has answered with an error.
        case answered(status: UInt, code: String)
        /// What has come cannot be taken.
        case unusable
    }

    package let kind: Kind
    package let description: String

    init(_ description: String, kind: Kind = .unusable) { (self.kind, self.description) = (kind, description) }

    package var status: UInt { if case .answered(let status, _) = kind { status } else { 0 } }
    var code: String { if case .answered(_, let code) = kind { code } else { "" } }
    /// Another attempt may succeed.
    package var isTransient: Bool { kind == .unreachable || [408, 429, 500, 502, 503, 504].contains(status) }
}

/// Tries again after a transient error, for about three seconds: a cluster has a new leader by then.
func retrying<Value>(_ body: () async throws -> Value) async throws -> Value {
    for milliseconds in [50, 500, 2500] {
        do { return try await body() } catch let error as MigrationError where error.isTransient {
            try await Task.sleep(for: .milliseconds(milliseconds))
        }
    }
    return try await body()
}

/// Works on what `next` gives, on at most `width` items at a time. The first error ends it.
func inParallel<Item: Sendable>(
    _ width: Int, next: () async throws -> Item?, work: @escaping @Sendable (Item) async throws -> Void
) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
        var count = 0
        while let item = try await next() {
            if count == width { try await group.next() } else { count += 1 }
            group.addTask { try await work(item) }
        }
        try await group.waitForAll()
    }
}
