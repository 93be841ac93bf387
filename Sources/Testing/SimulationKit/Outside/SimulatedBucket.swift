/// The keys of a bucket. Their bytes do not matter, because no key is used for different ones.
struct SimulatedBucket {
    /// Ascending.
    private(set) var keys: [String] = []

    func contains(_ key: String) -> Bool { keys[place(of: key)...].first == key }

    mutating func put(_ key: String) { if !contains(key) { keys.insert(key, at: place(of: key)) } }

    mutating func delete(_ key: String) { if contains(key) { keys.remove(at: place(of: key)) } }

    func list(prefix: String, after key: String?) -> ArraySlice<String> {
        keys[place(of: max(prefix, key ?? ""))...].drop { $0 == key }.prefix { $0.hasPrefix(prefix) }
    }

    private func place(of key: String) -> Int {
        var (low, high) = (0, keys.count)
        while low < high {
            let middle = (low + high) / 2
            if keys[middle] < key { low = middle + 1 } else { high = middle }
        }
        return low
    }
}
