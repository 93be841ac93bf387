extension Array {
    /// Removes and returns the elements before the first one that stays. Mostly none stays, and nothing is copied then.
    mutating func takeFirst(until stays: (Element) -> Bool) -> [Element] {
        guard let end = firstIndex(where: stays) else { return exchange(&self, with: []) }
        defer { removeFirst(end) }
        return Array(self[..<end])
    }
}
