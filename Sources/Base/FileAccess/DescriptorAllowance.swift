import Glibc
import Synchronization

/// Bounds how many file descriptors one kind of use may hold, so that it cannot take those that the rest of the process needs.
package final class DescriptorAllowance: Sendable {
    /// For the files of large bodies, which clients keep open for as long as their transfers take. It belongs to the process, as the limit
    /// of descriptors does, and has no bound until the program sets one.
    package static let bodies = DescriptorAllowance()

    private let counts = Mutex((taken: 0, max: Int.max))

    package init() {}

    package func limit(to count: Int) { counts.withLock { $0.max = count } }

    /// - Parameter path: of the file that is to be opened, for the error.
    /// - Throws: `.tooManyOpenFiles`.
    package func take(for path: String) throws(FileSystemError) -> Permit {
        let isGranted = counts.withLock { counts in
            guard counts.taken < counts.max else { return false }
            counts.taken += 1
            return true
        }
        guard isGranted else { throw FileSystemError(number: EMFILE, operation: "reserve a descriptor for", path: path) }
        return Permit(of: self)
    }

    /// The right to one descriptor, until it is released.
    package final class Permit: Sendable {
        private let allowance: DescriptorAllowance

        fileprivate init(of allowance: DescriptorAllowance) { self.allowance = allowance }

        deinit { allowance.counts.withLock { $0.taken -= 1 } }
    }
}
