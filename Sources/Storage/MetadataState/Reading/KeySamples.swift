/// One wrapped data key for each key version that a node uses. Another node has the same keys if it can open them.
package struct KeySamples: FieldRecord {
    package var keys: [WrappedKey]

    package init(_ keys: [WrappedKey]) { self.keys = keys }

    package func append(to bytes: inout [UInt8]) { bytes.appendList(keys) }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) { keys = try reader.readList(bytes) }
}
