import Foundation
import Telemetry
import Testing

@Suite("A slow reader of the log")
struct LogBacklogTests {
    @Test("stops no writer, and later gets every line that was not counted as dropped, in order", arguments: [100, 10_000])
    func stalled(length: Int) throws {
        let pipe = Pipe()
        let backlog = LogBacklog(descriptor: pipe.fileHandleForWriting.fileDescriptor, byteCountMax: 100_000)
        let count = 2_000_000 / length
        for number in 0..<count { backlog.write(line: "\(100_000 + number)".utf8 + [UInt8](repeating: 10, count: length - 6)) }
        let keptCount = count - backlog.droppedCount
        try #require((100_000 / length..<count).contains(keptCount))

        var bytes = Data()
        while bytes.count < keptCount * length { bytes += pipe.fileHandleForReading.availableData }
        let numbers = bytes.split(separator: 10).compactMap { Int(String(decoding: $0, as: UTF8.self)) }
        #expect(numbers.count == keptCount && numbers == Set(numbers).sorted())

        backlog.flush(within: .seconds(60))
        backlog.write(line: [65, 10])
        #expect(Array(pipe.fileHandleForReading.availableData) == [65, 10])
    }

    @Test("A line that cannot be written is counted")
    func fullDisk() throws {
        let file = try #require(FileHandle(forWritingAtPath: "/dev/full"))
        let backlog = LogBacklog(descriptor: file.fileDescriptor, byteCountMax: 100)
        backlog.write(line: [65, 10])
        #expect(backlog.droppedCount == 1)
        try file.close()
    }
}
