/// In the place of the module's own, whose file needs the HTTP client.
extension [UInt8] {
    var text: String { String(decoding: self, as: UTF8.self) }
}
