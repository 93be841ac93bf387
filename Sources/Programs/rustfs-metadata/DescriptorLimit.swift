import FileAccess
import Glibc
import HTTP1Server
import Logging
import NIOCore
import ServerSettings

/// The limit of file descriptors of this process.
enum DescriptorLimit {
    /// Linux's usual ceiling. Some container runtimes allow a thousand times as many, which nothing here needs.
    private static let countMax: rlim_t = 1 << 20
    private static var resource: __rlimit_resource_t { __rlimit_resource_t(RLIMIT_NOFILE.rawValue) }

    /// Raises the soft limit to the hard one. The usual soft limit of 1,024 is for programs that use `select`.
    static func raise() {
        var limit = current
        limit.rlim_cur = max(limit.rlim_cur, min(limit.rlim_max, countMax))
        // If this is refused, the budget is made for the limit as it is.
        _ = unsafe setrlimit(resource, &limit)
    }

    static var soft: Int { Int(min(current.rlim_cur, 1 << 30)) }

    struct Shortage: Error, CustomStringConvertible {
        let count: Int
        let reason: String

        var description: String {
            "the server needs at least \(count) more file descriptors (\(reason)). Check `ulimit -Hn`, which is \(soft), and fs.file-max."
        }
    }

    /// Why `count` more files cannot be opened now; nil: they can.
    static func shortage(of count: Int) -> Shortage? {
        var descriptors: [Int32] = []
        defer { for descriptor in descriptors { close(descriptor) } }
        for _ in 0..<count {
            // Not `dup`, which does not count against the limit of the whole system.
            let descriptor = unsafe open("/", O_RDONLY | O_CLOEXEC)
            if descriptor >= 0 {
                descriptors.append(descriptor)
                continue
            }
            let error = FileSystemError(number: errno, operation: "open", path: "/")
            if error.code == .tooManyOpenFiles { return Shortage(count: count, reason: error.reason) }
        }
        return nil
    }

    private static var current: rlimit {
        var limit = rlimit(rlim_cur: 1024, rlim_max: 1024)
        _ = unsafe getrlimit(resource, &limit)
        return limit
    }
}

/// How many connections each endpoint admits: what is configured, or less if descriptors are short.
struct ConnectionLimits {
    /// Probes, Prometheus and a few people.
    private static let adminCountMax = 256

    let s3: Int
    let grpc: Int
    /// The console has as many, if it has an address of its own.
    let admin: Int

    /// An address gets the same fraction of the connections as with S3, so one setting covers a proxy in front of both.
    func adminPerAddress(_ configuration: ServerConfiguration, hasProbes: Bool) -> Int {
        let limits = configuration.s3.limits
        let count = admin * limits.connectionCountMaxPerAddress / limits.connectionCountMax
        return max(Self.adminCountMax / 4, min(count, hasProbes ? admin - admin / 8 : admin))
    }

    /// Also bounds the open bodies of the process.
    init(budgeting configuration: ServerConfiguration, _ logger: Logger) {
        let (limit, wanted) = (DescriptorLimit.soft, configuration.s3.limits.connectionCountMax)
        let administration = DescriptorBudget.Listener(connectionCountMax: Self.adminCountMax, weight: 1)
        // A request has a connection to an outside store for its current segment, and often one for the next.
        let outsideCount = configuration.stores.isEmpty ? 0 : 2
        var listeners = [
            DescriptorBudget.Listener(
                connectionCountMax: wanted, weight: 8, upstreamCount: outsideCount + (configuration.readThrough == nil ? 0 : 1)),
            administration,
        ]
        if configuration.console.isEnabled, configuration.console.address != nil { listeners.append(administration) }
        let hasGRPC = configuration.grpc.address != nil
        if hasGRPC {
            listeners.append(DescriptorBudget.Listener(connectionCountMax: wanted, weight: 2, upstreamCount: outsideCount))
        }
        // Each copy has a connection and a body. The feed, a pass and an operator's comparison may all run at once.
        let mirrorCount = configuration.mirrors.reduce(0) { $0 + 4 * $1.concurrency }
        let budget = DescriptorBudget(limit: limit - mirrorCount, coreCount: System.coreCount, listeners: listeners)
        s3 = budget.connectionCounts[0]
        admin = budget.connectionCounts[1]
        grpc = hasGRPC ? budget.connectionCounts[listeners.count - 1] : 0
        DescriptorAllowance.bodies.limit(to: budget.bodyCount)
        guard budget.connectionCounts != listeners.map(\.connectionCountMax) else { return }
        logger.warning(
            "The open file limit is low, so fewer connections are accepted; raise the hard limit (ulimit -Hn)",
            metadata: [
                "open_files": "\(limit)", "s3": "\(s3)", "grpc": "\(grpc)", "admin": "\(admin)",
                "open_bodies": "\(budget.bodyCount)",
            ])
    }
}
