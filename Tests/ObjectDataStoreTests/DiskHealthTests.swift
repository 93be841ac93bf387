import FileAccess
import FileAccessTestKit
import ObjectDataStore
import Testing

struct DiskHealthTests {
    /// Drives the verdict as its worker does.
    private struct Watch {
        var health = DiskHealth()
        var probeCount = 0
        private var probeTicks = 0

        /// - Parameter takes: the ticks that a probe needs.
        /// - Returns: the verdict at each tick.
        @discardableResult
        mutating func run(_ ticks: Int, takes: Int = 0, error: String? = nil, isBusy: Bool = false) -> [DiskHealth.Fault?] {
            var verdicts: [DiskHealth.Fault?] = []
            for _ in 0..<ticks {
                health.advance(by: DiskHealth.tick, hasProgressed: isBusy)
                probeTicks += 1
                if health.beginProbe() { (probeTicks, probeCount) = (0, probeCount + 1) }
                if probeTicks >= takes { health.endProbe(error: error) }
                verdicts.append(health.fault)
            }
            return verdicts
        }
    }

    @Test("A sound disk is probed once a second")
    func sound() {
        var watch = Watch()
        let verdicts = watch.run(20)
        #expect(verdicts.allSatisfy { $0 == nil } && watch.probeCount == 10)
    }

    @Test("Three errors in a row begin a fault, and three successes end it")
    func errors() {
        var watch = Watch()
        let verdicts = [watch.run(2, error: "EIO"), watch.run(2), watch.run(3, error: "EIO"), watch.run(3)]
        let fault = DiskHealth.Fault.error("EIO")
        let expected: [[DiskHealth.Fault?]] = [[nil, nil], [nil, nil], [nil, nil, fault], [fault, fault, nil]]
        #expect(verdicts == expected)
    }

    @Test("A hang shows after 2.5 seconds and is stuck after ten, and so is the next one")
    func hang() {
        var watch = Watch()
        for _ in 0..<2 {
            let verdicts = watch.run(20, takes: .max)
            #expect(verdicts.firstIndex(of: .hang) == 5 && !watch.health.isStuck)
            watch.run(1, takes: .max)
            #expect(watch.health.isStuck)
            watch.run(1)
            #expect(watch.health.fault == .hang && !watch.health.isStuck)
            watch.run(4)
            #expect(watch.health.fault == nil)
        }
    }

    @Test("A disk that completes other writes does not hang, however long the probe waits")
    func saturated() {
        var watch = Watch()
        for _ in 0..<50 {
            watch.run(4, takes: .max)
            watch.run(1, takes: .max, isBusy: true)
        }
        #expect(watch.health.fault == nil && !watch.health.isStuck)
    }

    @Test("A disk that slows down gradually never counts, and one that does so suddenly only at first")
    func slow() {
        var (gradual, sudden) = (Watch(), Watch())
        let verdicts = gradual.run(20, takes: 4) + gradual.run(100, takes: 10)
        #expect(verdicts.allSatisfy { $0 == nil })
        let (first, later) = (sudden.run(50, takes: 10), sudden.run(100, takes: 10))
        #expect(first.contains(.hang) && later.allSatisfy { $0 == nil })
    }

    @Test("A pause of the process is no hang")
    func pause() {
        var watch = Watch()
        watch.run(1, takes: .max)
        watch.health.advance(by: .seconds(60), hasProgressed: false)
        #expect(watch.health.fault == nil)
    }

    @Test("A probe reports errors of the disk, but no lack of space, descriptors or permissions")
    func probe() async throws {
        try await StoreFixture.run { fixture in
            let store = try fixture.open()
            let cases: [(code: FileSystemError.Code, counts: Bool)] = [
                (.io, true), (.readOnly, true), (.other, true), (.noSpace, false), (.tooManyOpenFiles, false),
                (.permission, false),
            ]
            for (code, counts) in cases {
                fixture.disk.inject(.failure(code), atNext: "fdatasync")
                #expect((DiskProbe.fault(in: store.testDisk) != nil) == counts, "\(code)")
                #expect(try !fixture.disk.exists("\(StoreFixture.root)/PROBE"))
                #expect(DiskProbe.fault(in: store.testDisk) == nil)
            }
        }
    }

    @Test("A probe writes nothing into a directory that is not the store's")
    func swapped() async throws {
        try await StoreFixture.run { fixture in
            let store = try fixture.open()
            try fixture.disk.unlink("\(StoreFixture.root)/START")
            #expect(DiskProbe.fault(in: store.testDisk) == nil)
            #expect(try !fixture.disk.exists("\(StoreFixture.root)/PROBE"))
        }
    }
}
