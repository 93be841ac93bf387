/// Works on what `next` gives, on at most `width` items at a time. The first error ends it.
package func inParallel<Item: Sendable>(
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
