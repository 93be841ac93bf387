import Foundation
import LogTestKit
import Logging
import ServerTestKit
import Synchronization
import TLSCertificates
import Testing

@Suite("Renewed files replace a loaded certificate only if they work")
final class CertificateWatchTests: Sendable {
    /// In 2030, when both test certificates are valid.
    private static let today = 1_900_000_000

    private let directory = FileManager.default.temporaryDirectory.appendingPathComponent("watch-\(UUID().uuidString)").path
    private let log = RecordedLog()
    private let installCount = Mutex(0)

    deinit { try? FileManager.default.removeItem(atPath: directory) }

    private func write(_ certificate: String, _ key: String) throws {
        try certificate.write(toFile: "\(directory)/certificate", atomically: false, encoding: .utf8)
        try key.write(toFile: "\(directory)/key", atomically: false, encoding: .utf8)
    }

    private func start() throws -> CertificateWatch {
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        try write(TestCertificate.certificatePEM, TestCertificate.keyPEM)
        let watch = try CertificateWatch(TLSFiles(.s3, certificate: "\(directory)/certificate", key: "\(directory)/key"))
        watch.onRenewal { _ in self.installCount.withLock { $0 += 1 } }
        return watch
    }

    /// - Returns: the number of renewals so far.
    @discardableResult
    private func poll(_ watch: CertificateWatch, times: Int = 3, at now: Int = CertificateWatchTests.today) -> Int {
        for _ in 0..<times { watch.poll(at: now, logger: Logger(label: "test") { [log] _ in log }) }
        return installCount.withLock { $0 }
    }

    private func refusal(_ watch: CertificateWatch) -> String? { watch.statuses(at: Self.today)[0].refusal?.withoutPaths }

    @Test("Files are loaded once, after they have stopped changing")
    func settling() throws {
        let watch = try start()
        #expect(poll(watch) == 0)
        try write("", TestCertificate.nextKeyPEM)
        #expect(poll(watch, times: 1) == 0)
        try write(TestCertificate.nextCertificatePEM, TestCertificate.nextKeyPEM)
        #expect(poll(watch, times: 1) == 0)
        #expect(log.lines.isEmpty)
        #expect(poll(watch) == 1)
        #expect(log.lines.count == 1)
    }

    @Test("A pair that is cut off anywhere is refused, and the file is named")
    func truncation() throws {
        let watch = try start()
        let (certificate, key) = (TestCertificate.nextCertificatePEM, TestCertificate.nextKeyPEM)
        for count in 0..<certificate.count - 1 {
            try write(String(certificate.prefix(count)), key)
            try #require(poll(watch) == 0)
            #expect(refusal(watch)?.hasPrefix("tls.certificate_file") == true)
        }
        for count in 0..<key.count - 1 {
            try write(certificate, String(key.prefix(count)))
            try #require(poll(watch) == 0)
            #expect(refusal(watch)?.hasPrefix("tls.private_key_file") == true)
        }
    }

    @Test("A refusal is logged once, and ends when the old files are back")
    func undoing() throws {
        let watch = try start()
        try write(TestCertificate.nextCertificatePEM, TestCertificate.keyPEM)
        #expect(poll(watch, times: 9) == 0)
        #expect(log.count("keeping the old ones") == 1)
        try write(TestCertificate.certificatePEM, TestCertificate.keyPEM)
        #expect(poll(watch) == 0)
        #expect(refusal(watch) == nil)
    }

    @Test(
        "A certificate from the future waits for its time, unless the clock rejects the old one too",
        arguments: [0, 1_900_000_000])
    func future(later: Int) throws {
        let watch = try start()
        try write(TestCertificate.nextCertificatePEM, TestCertificate.nextKeyPEM)
        #expect(poll(watch, at: 1_796_000_000) == 0)
        #expect(refusal(watch)?.hasSuffix("is not valid until 2026-12-17T16:45:16Z") == true)
        #expect(poll(watch, at: later) == 1)
    }

    @Test("The log warns daily before the expiry, and at once after it")
    func warnings() throws {
        let watch = try start()
        for (hours, count) in [(-337, 0), (-335, 1), (-312, 1), (-311, 2), (-1, 3), (1, 4)] {
            poll(watch, at: watch.identity.validity.end + hours * 3600)
            #expect(log.count("needs attention") == count)
        }
    }

    @Test("A short-lived certificate is overdue only in its last quarter")
    func shortLives() {
        let states = [0, 2700, 2701, 3600, 3601].map(Validity(start: 0, end: 3600).state)
        #expect(states == [.valid, .valid, .expiring, .expiring, .expired])
    }
}
