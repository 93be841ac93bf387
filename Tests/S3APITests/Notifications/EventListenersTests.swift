import Engines
import Logging
import S3API
import Testing

@Suite("Places for clients that listen for events")
struct EventListenersTests {
    @Test("An account gets its share, all together the whole, and a place is free again when it is dropped")
    func bounds() throws {
        let listeners = EventListeners()
        let copies = BucketCopies(directory: "/unused", reservedByteCount: .max, logger: Logger(label: "test"))
        listeners.open(EventListeners.Setup(copies: copies, clock: { 0 }, encode: { _, _, _ in [] }))
        func take(_ account: String) -> [EventListeners.Place] {
            (0...EventListeners.countMax).compactMap { _ in try? listeners.place(for: account) }
        }
        var places = take("a")
        #expect(places.count == EventListeners.countMaxPerAccount)
        places += take("b") + take("c")
        #expect(places.count == EventListeners.countMax && listeners.count == places.count)
        places.removeFirst()
        #expect(take("a").count == 1)

        listeners.close()
        #expect(places.allSatisfy { !$0.isOpen })
        places = []
        #expect(listeners.count == 0 && take("a").isEmpty)
    }
}
