import AccessLog
import Foundation
import RequestLog
import Synchronization
import Testing

@Suite("The access log")
struct AccessLogWriterTests {
    private final class ScriptedTarget: LineTarget {
        /// Gets the number of the call and its lines.
        typealias Script = @Sendable (Int, ArraySlice<UInt8>) async -> Result<Int, TargetProblem>

        private let script: Script
        private let callCount = Atomic(0)
        private let taken = Mutex<[UInt8]>([])

        init(_ script: @escaping Script) { self.script = script }

        var requestIDs: [String] {
            taken.withLock { String(decoding: $0, as: UTF8.self) }.matches(of: /"request_id":"(\w+)"/).map { String($0.1) }
        }

        func take(_ lines: ArraySlice<UInt8>) async throws(TargetProblem) -> Int {
            guard !lines.isEmpty else { return 0 }
            let count = try await script(callCount.add(1, ordering: .relaxed).oldValue, lines).get()
            taken.withLock { $0 += lines.prefix(count) }
            return count
        }
    }

    private func record(_ id: String, status: Int = 200, isAudited: Bool = false) -> RequestRecord {
        var record = RequestRecord(interface: .s3, operation: "Any", requestID: id, status: status, durationNanoseconds: 0)
        record.isAudited = isAudited
        return record
    }

    private func deliver(
        _ records: [RequestRecord], to target: any LineTarget, byteCountMax: Int = 4 << 20,
        within limit: Duration = .seconds(60)
    ) async -> LineQueue.Figures {
        let writer = AccessLogWriter(to: target, node: "1", byteCountMax: byteCountMax, period: .milliseconds(1))
        records.forEach(writer.add)
        #expect(writer.figures.waitingByteCount <= byteCountMax)
        writer.start()
        await writer.close(within: limit)
        return writer.figures
    }

    @Test("Failures and partial writes neither lose, repeat nor reorder lines")
    func order() async {
        let target = ScriptedTarget { call, lines in
            #expect(lines.count <= LineQueue.batchByteCountMax)
            return call < 10 || call % 3 == 0 ? .failure(TargetProblem("down")) : .success(min(lines.count, 100_001))
        }
        let ids = (0..<4000).map { "\($0)" }
        let figures = await deliver(ids.map { record($0) }, to: target)
        #expect(target.requestIDs == ids)
        #expect((figures.writtenCount, figures.droppedCount, figures.waitingByteCount) == (4000, 0, 0))
    }

    @Test("Floods of reads and of refusals leave room for an audited action")
    func reserve() async {
        let target = ScriptedTarget { .success($1.count) }
        let flood = (0..<200).map { $0 < 100 ? record("read") : record("refused", status: 403, isAudited: true) }
        let figures = await deliver(flood + [record("deletion", isAudited: true)], to: target, byteCountMax: 4096)
        #expect(target.requestIDs.suffix(2) == ["read", "deletion"])
        #expect(figures.writtenCount == target.requestIDs.count && figures.writtenCount + figures.droppedCount == 201)
    }

    @Test("A line is given up only after repeated rejections", arguments: [(5, ["a", "b"]), (6, ["b"])])
    func rejection(count: Int, delivered: [String]) async {
        let target = ScriptedTarget { call, lines in
            call < count ? .failure(TargetProblem("bad", rejectedByteCount: lines.count / 2)) : .success(lines.count)
        }
        let figures = await deliver([record("a"), record("b")], to: target)
        #expect(target.requestIDs == delivered && figures.droppedCount == 2 - delivered.count)
    }

    @Test("Closing does not wait for a write that hangs")
    func hanging() async {
        let hang = Task { _ = try? await Task.sleep(for: .seconds(60)) }
        defer { hang.cancel() }
        let target = ScriptedTarget { _, lines in
            await hang.value
            return .success(lines.count)
        }
        #expect(await deliver([record("a")], to: target, within: .milliseconds(50)).waitingCount == 1)
    }

    @Test("A file leaves the data's reserve alone, and half a line in it does not spoil the next")
    func file() async throws {
        let path = NSTemporaryDirectory() + "/access-\(UUID()).log"
        defer { try? FileManager.default.removeItem(atPath: path) }
        try "{\"half".write(toFile: path, atomically: false, encoding: .utf8)
        let line = ArraySlice("{}\n".utf8)
        await #expect(throws: TargetProblem.self) { try await FileTarget(path: path, reserve: (path, 1 << 62)).take(line) }
        #expect(try await FileTarget(path: path, reserve: ("/proc", 1 << 62)).take(line) == 3)
        #expect(try String(contentsOfFile: path, encoding: .utf8) == "{\"half\n{}\n")
    }
}
