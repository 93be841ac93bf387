import Dispatch
import NIOCore
import NIOPosix
import NameLookup
import Synchronization
import Testing

@Suite("Names are looked up independently", .timeLimit(.minutes(1)))
struct NameResolverTests {
    /// Names that begin with "slow" are answered only when the test lets them.
    private final class Names: Sendable {
        let release = DispatchSemaphore(value: 0)
        let asked = Mutex<[String]>([])

        func lookUp(_ host: String, _ port: Int) -> NameLookups.Outcome {
            asked.withLock { $0.append(host) }
            if host.hasPrefix("slow") { release.wait() }
            let addresses = ["127.0.0.1", "::1"].compactMap { try? SocketAddress(ipAddress: $0, port: port) }
            return host == "unknown" ? .failure(NameLookupError(host: host, reason: "no such name")) : .success(addresses)
        }
    }

    private let names = Names()
    private let loop = MultiThreadedEventLoopGroup.singleton.any()

    private func ask(_ host: String, _ lookups: NameLookups) -> EventLoopFuture<[String?]> {
        NameResolver(on: loop, lookups: lookups).initiateAQuery(host: host, port: 7).map { $0.map(\.ipAddress) }
    }

    @Test("Names that hang delay no other, and each is looked up once however many wait for it")
    func independent() async throws {
        let lookups = NameLookups(lookUp: names.lookUp)
        let slow = (0..<100).map { ask("slow-\($0 % 20)", lookups) }
        #expect(try await ask("quick", lookups).get() == ["127.0.0.1"])
        for _ in 0..<20 { names.release.signal() }
        for answer in slow { #expect(try await answer.get() == ["127.0.0.1"]) }
        #expect(names.asked.withLock { $0.count } == 21)
    }

    @Test("Who gives up is told at once, and the next attempt gets the answer of the same lookup")
    func cancelled() async throws {
        let lookups = NameLookups(lookUp: names.lookUp)
        let resolver = NameResolver(on: loop, lookups: lookups)
        let first = resolver.initiateAAAAQuery(host: "slow", port: 7)
        resolver.cancelQueries()
        await #expect(throws: NameLookupError.self) { try await first.get() }
        let second = ask("slow", lookups)
        names.release.signal()
        #expect(try await second.get() == ["127.0.0.1"])
        #expect(names.asked.withLock { $0 } == ["slow"])
    }

    @Test(
        "Only an answer that was slow is used again",
        arguments: [("a", Duration.zero, 1), ("a", .seconds(3600), 2), ("unknown", .zero, 2)])
    func kept(host: String, slowDuration: Duration, lookupCount: Int) async {
        let lookups = NameLookups(slowDuration: slowDuration, lookUp: names.lookUp)
        for _ in 1...2 { _ = try? await ask(host, lookups).get() }
        #expect(names.asked.withLock { $0.count } == lookupCount)
    }

    @Test("The system's addresses come with their port, each family in its query", arguments: ["127.0.0.1", "::1"])
    func system(host: String) async throws {
        let resolver = NameResolver(on: loop)
        let (v6, v4) = (resolver.initiateAAAAQuery(host: host, port: 7), resolver.initiateAQuery(host: host, port: 7))
        #expect(try await (host == "::1" ? v6 : v4).get() == [try SocketAddress(ipAddress: host, port: 7)])
        #expect(try await (host == "::1" ? v4 : v6).get().isEmpty)
    }
}
