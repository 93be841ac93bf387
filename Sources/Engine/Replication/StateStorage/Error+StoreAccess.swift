import Glibc

extension Error {
    /// Whether the system kept us from reading a store, which is no sign of damage. RocksDB reports such errors only as text.
    /// An I/O error may be either, so it is left to the caller.
    var deniesAccessToStore: Bool {
        let numbers = [EACCES, EPERM, EMFILE, ENFILE, ENOMEM, ENOSPC, EDQUOT, ESTALE, ETIMEDOUT, ENOTCONN]
        return numbers.contains { "\(self)".contains(unsafe String(cString: strerror($0))) }
    }
}
