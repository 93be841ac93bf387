/// In the place of the module's own type, whose file needs the rest of the engine.
package struct OutsidePage {
    package var entries: [(key: String, byteCount: UInt64)]
    package var isLast: Bool

    package init(_ entries: [(key: String, byteCount: UInt64)], isLast: Bool) {
        (self.entries, self.isLast) = (entries, isLast)
    }
}
