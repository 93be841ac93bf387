package import BodyIdentity
import MetadataState

/// The ids of a full backup's bodies, as runs of consecutive ids. A run takes about three bytes.
package struct BodyInventory: Hashable, Sendable {
    /// Over two million runs. Later ones are left out, so a differential backup repeats their bodies.
    package static let byteCountMax = 8 << 20

    private var bytes: [UInt8] = []

    package init() {}

    package struct Builder {
        private let byteCountMax: Int
        private var inventory = BodyInventory()
        private var previous = BodyID(origin: 0, sequence: 0)
        private var run: (first: BodyID, last: BodyID)?

        package init(byteCountMax: Int = BodyInventory.byteCountMax) { self.byteCountMax = byteCountMax }

        /// - Precondition: the ids come in ascending order.
        package mutating func append(_ id: BodyID) {
            if let (first, last) = run, last.origin == id.origin, last.sequence + 1 == id.sequence { return run = (first, id) }
            endRun()
            run = (id, id)
        }

        package mutating func finish() -> BodyInventory {
            endRun()
            return inventory
        }

        private mutating func endRun() {
            // Each of the three numbers takes at most ten bytes.
            guard let (first, last) = run.take(), inventory.bytes.count + 30 <= byteCountMax else { return }
            let start = first.origin == previous.origin ? previous.sequence : 0
            for var number in [first.origin - previous.origin, first.sequence - start, last.sequence - first.sequence] {
                while number >= 0x80 {
                    inventory.bytes.append(UInt8(truncatingIfNeeded: number) | 0x80)
                    number >>= 7
                }
                inventory.bytes.append(UInt8(number))
            }
            previous = last
        }
    }

    package struct Cursor: Sendable {
        private var rest: ArraySlice<UInt8>
        private var run: (first: BodyID, last: BodyID)?

        package init(_ inventory: BodyInventory?) {
            rest = ArraySlice(inventory?.bytes ?? [])
            readRun(after: BodyID(origin: 0, sequence: 0))
        }

        /// - Precondition: the ids come in ascending order.
        package mutating func contains(_ id: BodyID) -> Bool {
            while let last = run?.last, last < id { readRun(after: last) }
            return run.map { $0.first <= id } ?? false
        }

        /// Any bytes stand for some set. A restore compares that set with the bodies that the base really has.
        private mutating func readRun(after previous: BodyID) {
            guard let step = readNumber(), let gap = readNumber(), let extent = readNumber() else { return run = nil }
            let first = BodyID(origin: previous.origin &+ step, sequence: step == 0 ? previous.sequence &+ gap : gap)
            run = (first, BodyID(origin: first.origin, sequence: first.sequence &+ extent))
        }

        private mutating func readNumber() -> UInt64? {
            var (number, shift): (UInt64, Int) = (0, 0)
            while let byte = rest.popFirst() {
                number |= UInt64(byte & 0x7F) << shift
                if byte < 0x80 { return number }
                shift += 7
            }
            return nil
        }
    }

    func append(to record: inout [UInt8]) {
        record.appendLittleEndian(UInt32(bytes.count))
        record += bytes
    }

    init(_ reader: inout RecordReader, _ span: RawSpan) throws(RecordDamage) {
        let count = Int(try reader.readUInt32(span))
        guard count <= Self.byteCountMax else { throw RecordDamage("header", "its inventory is too large") }
        bytes = try reader.readBytes(count, span)
    }
}
