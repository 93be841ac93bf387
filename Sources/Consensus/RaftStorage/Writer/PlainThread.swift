import Glibc

/// A thread of its own, for work that blocks: tasks of the cooperative pool must not.
///
/// `@unchecked Sendable`: the handle is set once, by `init`, and joined once, by the owner of the thread.
package final class PlainThread: @unchecked Sendable {
    private var handle: pthread_t

    /// - Parameter name: as `top -H` and debuggers show it; at most 15 bytes.
    /// - Throws: the system's error number, when it has no thread left.
    package init(name: String, _ body: @escaping @Sendable () -> Void) throws(ThreadError) {
        precondition(name.utf8.count <= 15, "Linux has no longer names of threads")
        let start = unsafe Unmanaged.passRetained(
            Start {
                setThreadName(name)
                body()
            })
        var created = pthread_t()
        let status = unsafe pthread_create(&created, nil, runThread, start.toOpaque())
        let thread: pthread_t? = created
        guard status == 0, let thread else {
            unsafe start.release()
            throw ThreadError(number: status)
        }
        handle = thread
    }

    /// Waits until the body has returned.
    package func join() { pthread_join(handle, nil) }
}

package struct ThreadError: Error, Sendable {
    package let number: Int32
}

private final class Start {
    let body: @Sendable () -> Void

    package init(_ body: @escaping @Sendable () -> Void) { self.body = body }
}

/// By the kernel's file, as Swift's module of the C library leaves `pthread_setname_np` out. A system without it shows the process's name.
private func setThreadName(_ name: String) {
    guard let file = unsafe fopen("/proc/thread-self/comm", "w") else { return }
    unsafe fputs(name, file)
    unsafe fclose(file)
}

private func runThread(_ argument: UnsafeMutableRawPointer?) -> UnsafeMutableRawPointer? {
    if let argument = unsafe argument { unsafe Unmanaged<Start>.fromOpaque(argument).takeRetainedValue().body() }
    return nil
}
