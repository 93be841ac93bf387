/// Up to 64 places in patterns that a text may have reached, as bits that move together (Baeza-Yates and Gonnet, 1992). So a
/// byte of the text takes one step for all of them, whatever stands in the patterns.
struct PatternPlaces {
    static let countMax = 64
    private static let colon = UInt8(ascii: ":")

    /// For each byte, the places whose symbol it is.
    private var accepting = [UInt64](repeating: 0, count: 256)
    /// Places at a `?`, which is a character and not a byte; and those behind one, where the rest of the character may pass.
    private var ones: UInt64 = 0
    private var joining: UInt64 = 0
    private var isBehindOne = false
    /// Places at a `*`, where any byte may pass.
    private var staying: UInt64 = 0
    /// Of `ones` and `staying`, those where no colon may pass.
    private var inPart: UInt64 = 0
    private var beginnings: UInt64 = 0
    private var ends: UInt64 = 0
    private var count = 0

    /// Whether one of the patterns may be all of a text that begins so.
    func mayMatch(beginning byte: UInt8) -> Bool { beginnings & (accepting[Int(byte)] | staying) != 0 }

    /// Whether one of the patterns is all of the text. None may have more places than there are here.
    func match(_ text: Span<UInt8>) -> Bool {
        let accepting = accepting.span
        var places = beginnings
        for index in text.indices where places != 0 {
            let (moving, resting) = move(places, text[index], accepting)
            places = moving << 1 | resting
        }
        return places & ends != 0
    }

    /// - Parameter carries: for each byte of the text, whether it moves from the last place before these to the first of these.
    ///   Then the same for the places that follow.
    func match(_ text: Span<UInt8>, _ carries: inout [UInt8]) -> Bool {
        let accepting = accepting.span
        var carries = carries.mutableSpan
        var places = beginnings
        for index in text.indices {
            let (moving, resting) = move(places, text[index], accepting)
            places = moving << 1 | resting | UInt64(carries[index])
            carries[index] = UInt8(moving >> 63)
        }
        return places & ends != 0
    }

    @inline(__always)
    private func move(
        _ places: UInt64, _ byte: UInt8, _ accepting: Span<UInt64>
    ) -> (moving: UInt64, resting: UInt64) {
        var resting = staying
        if byte == Self.colon { resting &= ~inPart } else if byte & 0xC0 == 0x80 { resting |= joining }
        return (places & accepting[Int(byte)], places & resting)
    }

    /// Passes all places of some patterns to `body`, until it returns true.
    /// - Parameters:
    ///   - starts: of the patterns in a `PatternList`.
    ///   - isDense: a pattern may begin among the last places and go on among the next. Else only one that has more than 64 does.
    /// - Returns: whether it did.
    static func contains(
        _ symbols: Span<UInt16>, _ starts: [Int], isDense: Bool, where body: (PatternPlaces) -> Bool
    ) -> Bool {
        var places = PatternPlaces()
        for start in starts {
            let end = start + 1 + Int(symbols[start])
            if !isDense, places.count + end - start > countMax {
                if places.satisfy(body) { return true }
                places.clear()
            }
            places.beginnings |= 1 << UInt64(places.count)
            for index in start + 1...end {
                places.add(index < end ? symbols[index] : nil)
                guard places.count == countMax else { continue }
                if places.satisfy(body) { return true }
                places.clear()
            }
        }
        return places.satisfy(body)
    }

    private mutating func satisfy(_ body: (PatternPlaces) -> Bool) -> Bool {
        if ones != 0 {
            for byte in 0..<256 where byte & 0xC0 != 0x80 {
                accepting[byte] |= byte == Int(Self.colon) ? ones & ~inPart : ones
            }
        }
        return count > 0 && body(self)
    }

    /// The next symbol may be of the same pattern.
    private mutating func clear() {
        if count > 0 { for byte in 0..<256 { accepting[byte] = 0 } }
        (ones, joining, staying, inPart, beginnings, ends, count) = (0, 0, 0, 0, 0, 0, 0)
    }

    /// - Parameter symbol: nil: the end of the pattern.
    private mutating func add(_ symbol: UInt16?) {
        let place: UInt64 = 1 << UInt64(count)
        if isBehindOne { joining |= place }
        isBehindOne = symbol == PatternList.one || symbol == PatternList.oneInPart
        if symbol == PatternList.manyInPart || symbol == PatternList.oneInPart { inPart |= place }
        switch symbol {
        case nil: ends |= place
        case PatternList.many?, PatternList.manyInPart?:
            staying |= place
            return
        case PatternList.one?, PatternList.oneInPart?: ones |= place
        case let letter?: accepting[Int(letter)] |= place
        }
        count += 1
    }
}
