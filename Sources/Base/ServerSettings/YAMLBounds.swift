import CYaml

/// Measures what a YAML text would come to with its aliases written out, before anything is built of it.
///
/// Ten lines of aliases can stand for a billion values. Yams has no bound for that, and walks all of them when it compares keys. So
/// this reads the events of libyaml, which Yams brings along.
struct YAMLBounds {
    struct Excess: Error {
        var line: Int
        var message: String
    }

    private struct Extent {
        var byteCount: Int
        var depth: Int
    }

    /// Four times the largest file.
    private static let aliasedByteCountMax = 4 << 20
    /// What a value counts as besides its text, so that empty ones count too.
    private static let nodeByteCount = 16
    /// A policy in `bootstrap` needs a dozen levels. Each is a call of the functions that walk the tree.
    private static let depthMax = 64

    private var anchors: [String: Extent] = [:]
    private var open: [(anchor: String?, extent: Extent)] = []
    private var aliasedByteCount = 0

    /// Broken YAML passes: whoever builds the tree stops at the same place, and says why.
    ///
    /// Unsafe are the calls of libyaml: it has the text while that is lent, and an event's strings live until the event is deleted.
    static func check(_ yaml: String) throws(Excess) {
        guard !yaml.isEmpty else { return }
        // The parser keeps its own address.
        let parser = UnsafeMutablePointer<yaml_parser_t>.allocate(capacity: 1)
        defer { unsafe parser.deallocate() }
        unsafe yaml_parser_initialize(parser)
        defer { unsafe yaml_parser_delete(parser) }
        try unsafe Array(yaml.utf8).withUnsafeBufferPointer { (text) throws(Excess) in
            unsafe yaml_parser_set_encoding(parser, YAML_UTF8_ENCODING)
            unsafe yaml_parser_set_input_string(parser, text.baseAddress, text.count)
            var bounds = YAMLBounds()
            var event = unsafe yaml_event_t()
            while unsafe yaml_parser_parse(parser, &event) == 1 {
                defer { unsafe yaml_event_delete(&event) }
                if unsafe event.type == YAML_STREAM_END_EVENT { return }
                try unsafe bounds.take(event)
            }
        }
    }

    private mutating func take(_ event: yaml_event_t) throws(Excess) {
        func name(_ anchor: UnsafeMutablePointer<UInt8>?) -> String? { unsafe anchor.map { unsafe String(cString: $0) } }
        let empty = Extent(byteCount: Self.nodeByteCount, depth: 1)
        switch unsafe event.type {
        case YAML_SEQUENCE_START_EVENT: open.append((unsafe name(event.data.sequence_start.anchor), empty))
        case YAML_MAPPING_START_EVENT: open.append((unsafe name(event.data.mapping_start.anchor), empty))
        case YAML_SEQUENCE_END_EVENT, YAML_MAPPING_END_EVENT:
            if let (anchor, extent) = open.popLast() { add(extent, as: anchor) }
        case YAML_SCALAR_EVENT:
            let extent = unsafe Extent(byteCount: Self.nodeByteCount + event.data.scalar.length, depth: 1)
            add(extent, as: unsafe name(event.data.scalar.anchor))
        case YAML_ALIAS_EVENT:
            guard let anchor = unsafe name(event.data.alias.anchor), let extent = anchors[anchor] else { return }
            aliasedByteCount += extent.byteCount
            add(extent, as: nil)
        default: return
        }
        let line = unsafe event.start_mark.line + 1
        guard aliasedByteCount <= Self.aliasedByteCountMax else {
            throw Excess(
                line: line, message: "the aliases up to this line expand to more than \(Self.aliasedByteCountMax >> 20) MiB")
        }
        guard open.count - 1 + (open.last?.extent.depth ?? 0) <= Self.depthMax else {
            throw Excess(line: line, message: "lists and maps are nested more than \(Self.depthMax) levels deep")
        }
    }

    private mutating func add(_ extent: Extent, as anchor: String?) {
        if let anchor { anchors[anchor] = extent }
        guard let last = open.indices.last else { return }
        open[last].extent.byteCount += extent.byteCount
        open[last].extent.depth = max(open[last].extent.depth, extent.depth + 1)
    }
}
