import Testing
import WebConsole

@Suite("Failed sign-ins are throttled")
struct SignInThrottleTests {
    private typealias Throttle = SignInThrottle<Int>
    private let start = ContinuousClock.now
    private let guesser = Throttle.Client.stranger(1, key: 7)

    private func admittedCount(_ clients: [Throttle.Client], _ throttle: inout Throttle, after seconds: Int = 0) -> Int {
        clients.count { throttle.attempt(by: $0, now: start + .seconds(seconds)) == nil }
    }

    @Test("Five attempts pass at once, and then one in 30 seconds, however often the client asks")
    func rate() {
        var throttle = Throttle()
        let flood = Array(repeating: guesser, count: 100)
        let counts = [0, 29, 30, 59, 60, 86_400].map { admittedCount(flood, &throttle, after: $0) }
        #expect(counts == [5, 0, 1, 0, 1, 5])
        let wait = throttle.attempt(by: guesser, now: start + .seconds(86_410))
        #expect(wait == .seconds(20))
    }

    @Test("A success costs nothing, and forgives no earlier failure")
    func success() {
        var throttle = Throttle()
        _ = admittedCount([guesser, guesser, guesser], &throttle)
        for _ in 0..<100 {
            let wait = throttle.attempt(by: guesser, now: start)
            #expect(wait == nil)
            throttle.succeeded(guesser)
        }
        let count = admittedCount(Array(repeating: guesser, count: 10), &throttle)
        #expect(count == 2)
    }

    @Test("A guesser holds back neither other addresses, nor other keys, nor a browser that is known")
    func others() {
        var throttle = Throttle()
        _ = admittedCount(Array(repeating: guesser, count: 100), &throttle)
        let count = admittedCount([.stranger(2, key: 7), .stranger(1, key: 8), .knownBrowser(key: 7)], &throttle)
        #expect(count == 3)
    }

    @Test("An address that tries many keys is held back as a whole, and a known browser has a limit of its own")
    func manyKeys() {
        var throttle = Throttle()
        let strangers = admittedCount((0..<1000).map { .stranger(1, key: $0) }, &throttle)
        let known = admittedCount(Array(repeating: .knownBrowser(key: 7), count: 100), &throttle)
        #expect(strangers == 50 && known == 5)
    }

    @Test("A flood from many addresses fills no memory, frees no guesser, and keeps nobody out")
    func bounded() {
        var throttle = Throttle()
        _ = admittedCount(Array(repeating: guesser, count: 5), &throttle)
        let newcomers = admittedCount((2..<10_002).map { .stranger($0, key: 7) }, &throttle, after: 1)
        let guesses = admittedCount([guesser], &throttle, after: 2)
        #expect(newcomers == 10_000 && guesses == 0)
        #expect(throttle.entryCount <= Throttle.entryCountMax)
    }
}
