import Foundation
import NIOSSL
import SavedFiles
import Testing

@Suite("Certificates and keys are read however they were saved")
struct PEMFileTests {
    private let certificate: String
    private let key: String

    init() throws {
        certificate = try Self.openssl("req -x509 -newkey ed25519 -nodes -subj /CN=test -keyout /dev/null")
        key = try Self.openssl("genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256")
    }

    private static func openssl(_ arguments: String) throws -> String {
        let (process, output) = (Process(), Pipe())
        process.executableURL = URL(fileURLWithPath: "/usr/bin/openssl")
        process.arguments = arguments.split(separator: " ").map(String.init)
        process.standardOutput = output
        process.standardError = Pipe()
        try process.run()
        return String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    }

    private func read<Content>(_ bytes: some Sequence<UInt8>, _ read: (String) throws -> Content) throws -> Content {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("pem-\(UUID().uuidString)")
        try Data(bytes).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        return try read(file.path)
    }

    private func ways(ofSaving pem: String) throws -> [[UInt8]] {
        let windows = "\u{FEFF}" + pem.replacing("\n", with: "\r\n")
        let utf16: [UInt8] = windows.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        let der = try #require(Data(base64Encoded: pem.split(separator: "\n").dropFirst().dropLast().joined()))
        let indented = "  " + pem.replacing("\n", with: "\n  ")
        return [Array(windows.utf8), utf16, Array(der), Array(indented.utf8), [0xE4, 0x0A] + Array(pem.utf8)]
    }

    @Test("With a byte order mark, as UTF-16, as DER, indented, or behind a comment in Latin-1")
    func encodings() throws {
        let expected = try NIOSSLCertificate.fromPEMBytes(Array(certificate.utf8))
        for bytes in try ways(ofSaving: certificate) { #expect(try read(bytes, PEMFile.certificates) == expected) }
        let expectedKey = try NIOSSLPrivateKey(bytes: Array(key.utf8), format: .pem)
        for bytes in try ways(ofSaving: key) { #expect(try read(bytes, PEMFile.privateKey) == expectedKey) }
    }

    @Test("Of joined files every certificate counts, but one that was indented to take it out does not")
    func chains() throws {
        #expect(try read("\u{FEFF}\(certificate)\u{FEFF}\(certificate)".utf8, PEMFile.certificates).count == 2)
        #expect(try read("\(certificate) \(certificate)".utf8, PEMFile.certificates).count == 1)
    }

    @Test("A refusal names the cause")
    func refusals() throws {
        func problem<Content>(_ text: String, _ reader: (String) throws -> Content) -> String {
            #expect(throws: SavedFile.Problem.self) { try read(text.utf8, reader) }?.description ?? ""
        }
        #expect(problem("", PEMFile.certificates) == "is empty")
        #expect(problem("hello", PEMFile.certificates).hasPrefix("contains no certificate in PEM or DER"))
        #expect(problem(key, PEMFile.certificates) == "contains no certificate: its first block is 'PRIVATE KEY'")
        #expect(problem(certificate, PEMFile.privateKey) == "contains no private key for TLS: its first block is 'CERTIFICATE'")
        #expect(problem(String(certificate.prefix(100)), PEMFile.certificates).contains("truncated"))
        let encrypted = try Self.openssl("genpkey -algorithm ed25519 -aes256 -pass pass:made-up")
        #expect(problem(encrypted, PEMFile.privateKey).contains("needs a passphrase"))
    }
}
