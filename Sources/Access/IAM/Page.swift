/// The part of a list that `Marker` and `MaxItems` ask for.
struct Page<Value> {
    var items: [Value] = []
    /// The key of the last item, if there are more.
    var marker: String?

    /// The end of every answer with a list.
    var rest: [IAMValue.Field] {
        [IAMValue.Field(name: "IsTruncated", value: .flag(marker != nil))]
            + (marker.map { [IAMValue.Field(name: "Marker", value: .text($0))] } ?? [])
    }
}

extension Page<IAMValue> {
    /// As `ListUsers` answers: `Users`, `IsTruncated`, `Marker`.
    func answer(_ name: String) -> IAMValue { .fields([IAMValue.Field(name: name, value: .list(items))] + rest) }
}

extension Call {
    /// The order is that of the keys, so a list goes on where it was even if items come and go meanwhile.
    /// - Parameters:
    ///   - countMax: if the answer must be shorter than `MaxItems` allows, as IAM's clients expect anyway.
    ///   - byteCount: of an item that may be large. The page ends after 512 KiB of them.
    ///   - show: nil if the item is not asked for. It is called for the items of this page and the one behind it.
    func page<Item, Value>(
        _ items: [(key: String, item: Item)], countMax: Int = .max, byteCount: (Value) -> Int = { _ in 0 },
        _ show: (Item) throws(IAMError) -> Value?
    ) throws(IAMError) -> Page<Value> {
        let countMax = min(countMax, try parameters.number("MaxItems", in: 1...1000) ?? 100)
        let marker = try parameters.text("Marker") ?? ""
        var page = Page<Value>()
        var (last, pageByteCount) = ("", 0)
        for (key, item) in items.filter({ $0.key > marker }).sorted(by: { $0.key < $1.key }) {
            guard let value = try show(item) else { continue }
            guard page.items.count < countMax, pageByteCount < 512 << 10 else {
                page.marker = last
                break
            }
            page.items.append(value)
            pageByteCount += byteCount(value)
            last = key
        }
        return page
    }
}
