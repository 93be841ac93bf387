/// A secret key or a token in a file of its own.
package struct CredentialFile: Sendable {
    package var path: String
    package var secret: String

    private static let byteCountMax = 4096

    /// The token of administrators. Blocks on the file system.
    ///
    /// - Throws: why it is unusable; no part of the token.
    package static func adminToken(_ path: String) throws(ValueProblem) -> CredentialFile {
        try CredentialFile(path, what: "token", .adminToken)
    }

    /// As above for the secret key of an account.
    static func secretKey(_ path: String) throws(ValueProblem) -> CredentialFile {
        try CredentialFile(path, what: "secret key", .secretKey)
    }

    private init(_ path: String, what: String, _ type: ValueType<String>) throws(ValueProblem) {
        self.path = path
        let file: TextFile
        do throws(ValueProblem) { file = try TextFile(path, byteCountMax: Self.byteCountMax) } catch {
            throw ValueProblem("'\(path)' \(error.message)")
        }
        // Editors end a file with a line feed.
        let isBlank = { (byte: UInt8) in [0x09, 0x0A, 0x0D, 0x20].contains(byte) }
        var bytes = file.bytes.drop(while: isBlank)
        while let last = bytes.last, isBlank(last) { bytes.removeLast() }
        let text = String(decoding: bytes, as: UTF8.self)
        do throws(ValueProblem) { secret = try type.parse(RawScalar(text: text, isPlain: true)) } catch {
            throw ValueProblem("'\(path)': the \(what) in it \(error.message)")
        }
    }
}
