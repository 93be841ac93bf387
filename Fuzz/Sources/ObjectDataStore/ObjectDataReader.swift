/// All that `BodyMessage` knows of the reader. The real type needs the whole store.
package enum ObjectDataReader {
    package static let byteCountMax = 8 * BodyFormat.blockByteCount
}
