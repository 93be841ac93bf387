import IAM
import Testing

@Suite struct FairCacheTests {
    @Test("An account that floods the cache loses its own entries, one at a time")
    func flood() {
        var cache = FairCache<Int, Int>(byteCountMax: 1000)
        for key in 0..<40 { cache.insert(key, for: key, of: "modest", byteCount: 10) }
        for key in 40..<2000 {
            cache.insert(key, for: key, of: "greedy", byteCount: 10)
            #expect(cache.count == min(key + 1, 100))
        }
        for key in 0..<40 { #expect(cache[key] == key) }
    }

    @Test("A replaced entry counts once, and one that cannot fit evicts nothing")
    func replacing() {
        var cache = FairCache<Int, String>(byteCountMax: 100)
        cache.insert("old", for: 1, of: "a", byteCount: 60)
        cache.insert("new", for: 1, of: "b", byteCount: 70)
        cache.insert("huge", for: 2, of: "b", byteCount: 101)
        #expect(cache[1] == "new")
        #expect(cache.byteCount == 70)
    }
}
