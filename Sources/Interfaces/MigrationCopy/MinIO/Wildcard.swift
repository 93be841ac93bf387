/// A pattern in which `*` stands for any text and `?` for one character.
struct Wildcard {
    private let symbols: [Unicode.Scalar]

    init(_ pattern: String) { symbols = Array(pattern.unicodeScalars) }

    func matches(_ text: String) -> Bool { places(after: text).contains(symbols.count) }

    /// The patterns of all that may follow the text in a match.
    func remainders(after text: String) -> [String] {
        let places = places(after: text)
        // What stands behind a star adds nothing to the pattern that begins with that star.
        return places.filter { $0 < symbols.count && !(places.contains($0 - 1) && symbols[$0 - 1] == "*") }.sorted()
            .map { String(String.UnicodeScalarView(symbols[$0...])) }
    }

    private func places(after text: String) -> Set<Int> {
        var places = skippingStars(from: [0])
        for letter in text.unicodeScalars {
            let next = places.compactMap { place -> Int? in
                guard place < symbols.count else { return nil }
                if symbols[place] == "*" { return place }
                return symbols[place] == "?" || symbols[place] == letter ? place + 1 : nil
            }
            places = skippingStars(from: next)
        }
        return places
    }

    private func skippingStars(from starts: [Int]) -> Set<Int> {
        var places: Set<Int> = []
        for var place in starts {
            while places.insert(place).inserted, place < symbols.count, symbols[place] == "*" { place += 1 }
        }
        return places
    }
}
