import FileAccess
import Testing

@Suite("An allowance of descriptors")
struct DescriptorAllowanceTests {
    @Test("It refuses more than its limit, until a permit is released")
    func limit() throws {
        let allowance = DescriptorAllowance()
        allowance.limit(to: 2)
        var permits = [try allowance.take(for: "/a"), try allowance.take(for: "/b")]
        let error = #expect(throws: FileSystemError.self) { try allowance.take(for: "/c") }
        #expect(error?.code == .tooManyOpenFiles && error?.path == "/c")
        permits.removeLast()
        permits.append(try allowance.take(for: "/c"))
        #expect(throws: FileSystemError.self) { try allowance.take(for: "/d") }
        withExtendedLifetime(permits) {}
    }
}
