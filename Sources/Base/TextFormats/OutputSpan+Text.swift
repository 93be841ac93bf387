// Short texts of a known greatest length are written in place, without an array between. Each piece is checked against the room, in release
// builds too: by the span, or before it is copied whole.

extension String {
    /// The ASCII text that `write` appends.
    /// - Parameter byteCountMax: how much room there is. To write more is a bug, and traps.
    @inlinable
    package init(asciiByteCountMax byteCountMax: Int, write: (inout OutputSpan<UInt8>) -> Void) {
        unsafe self.init(unsafeUninitializedCapacity: byteCountMax) { buffer in
            var text = unsafe OutputSpan(buffer: buffer, initializedCount: 0)
            write(&text)
            return unsafe text.finalize(for: buffer)
        }
    }
}

extension OutputSpan<UInt8> {
    @inlinable @inline(__always)
    package mutating func append(_ text: StaticString) {
        unsafe append(copying: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    /// Precondition: there is room for all of it.
    @inlinable @inline(__always)
    package mutating func append(copying bytes: UnsafeBufferPointer<UInt8>) {
        precondition(bytes.count <= freeCapacity, "a text is longer than its room")
        unsafe withUnsafeMutableBufferPointer { buffer, initializedCount in
            // The room is checked, so that neither can the sum overflow nor the copy leave the buffer.
            guard let room = buffer.baseAddress, let start = bytes.baseAddress else { return }
            unsafe (room + initializedCount).initialize(from: start, count: bytes.count)
            initializedCount &+= bytes.count
        }
    }

    /// The last two decimal digits of a number, with a zero in front.
    @inlinable @inline(__always)
    package mutating func append(twoDigits number: Int) {
        let number = UInt8(UInt32(truncatingIfNeeded: number) % 100)
        append(UInt8(ascii: "0") + number / 10)
        append(UInt8(ascii: "0") + number % 10)
    }

    /// Decimal digits, as many as it takes.
    @inlinable
    package mutating func append(_ number: UInt64) {
        var (low, rest) = (count, number)
        repeat {
            append(UInt8(ascii: "0") &+ UInt8(truncatingIfNeeded: rest % 10))
            rest /= 10
        } while rest > 0
        // The last digit came first.
        var high = count - 1
        while low < high {
            swapAt(low, high)
            (low, high) = (low + 1, high - 1)
        }
    }

    /// Hexadecimal digits in lower case, two for each byte, the most significant first.
    @inlinable @inline(__always)
    package mutating func append(hexadecimal number: UInt64) {
        append(hexadecimal: UInt32(truncatingIfNeeded: number >> 32))
        append(hexadecimal: UInt32(truncatingIfNeeded: number))
    }

    /// All eight digits at once, each in a byte of a word.
    @inlinable @inline(__always)
    mutating func append(hexadecimal number: UInt32) {
        // 0xABCDEFGH to 0x0A0B0C0D0E0F0G0H.
        var digits = UInt64(number)
        digits = (digits | digits << 16) & 0x0000_FFFF_0000_FFFF
        digits = (digits | digits << 8) & 0x00FF_00FF_00FF_00FF
        digits = (digits | digits << 4) & 0x0F0F_0F0F_0F0F_0F0F
        // 1 in each byte whose digit is a letter: those from 10 carry into the next half byte when 6 is added.
        let letters = (digits &+ 0x0606_0606_0606_0606) >> 4 & 0x0101_0101_0101_0101
        let text = digits &+ 0x3030_3030_3030_3030 &+ letters &* UInt64(UInt8(ascii: "a") - UInt8(ascii: "0") - 10)
        append(word: text.byteSwapped)
    }

    /// Appends eight characters, the one in the lowest byte first.
    @inlinable @inline(__always)
    mutating func append(word: UInt64) {
        unsafe withUnsafeBytes(of: word.littleEndian) { unsafe append(copying: $0.assumingMemoryBound(to: UInt8.self)) }
    }
}
