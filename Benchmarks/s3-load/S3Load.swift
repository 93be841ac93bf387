import ArgumentParser
import Glibc
import NIOCore
import NIOPosix
import NIOSSL

/// Sends one kind of request as fast as the answers come, or at a rate, and prints one line of figures.
///
/// Everything costly (signatures, formatting) happens before the clock starts, so that the generator leaves the machine to the server.
@main
struct S3Load: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "s3-load", abstract: "Measures an HTTP or S3 server with many connections.",
        discussion: """
            The bucket must exist, and get, head and list need the keys that put has written. An answer other than 2xx is a request, too, \
            and an error: it exits with 1 then, and the figures do not count. errors and all_requests include the time of warming up.
            """)

    enum Kind: String, ExpressibleByArgument, CaseIterable {
        /// Unsigned `GET` of `--path`.
        case fixed
        case get, head, put
        /// The page that follows each key. Not with folders.
        case list
    }

    enum Order: String, ExpressibleByArgument, CaseIterable {
        case adjacent, scattered
    }

    @Argument(help: "fixed, get, head, put or list.") var kind: Kind
    @Option var host = "127.0.0.1"
    @Option(parsing: .singleValue, help: "May be given several times: the connections are spread over all.") var port: [Int]
    @Option(help: "Connections, each with one request at a time.") var connections = 64
    @Option(help: "Measured seconds, after those of warming up.") var seconds = 5.0
    @Option(help: "Seconds of warming up (default 1; 0 for put).") var warmUp: Double?
    @Option(help: "Requests a second, all together; 0 sends the next as soon as an answer is there.") var rate = 0.0
    @Option(help: "Event loops of the generator.") var loops = 1
    @Option(help: "Target of fixed requests.") var path = "/"
    @Option var bucket = "bench"
    @Option(help: "Keys are PREFIX0, PREFIX1, …") var prefix = "key-"
    @Option(help: "The number of the first key.") var first = 0
    @Option(help: "scattered replaces each key's number with a hash of it.") var order = Order.adjacent
    @Option(help: "Keys in each folder: PREFIX0/0, PREFIX0/1, …, PREFIX1/0, …; 0 for keys without folders.") var folderSize = 0
    @Option(help: "Distinct keys; put ends after the last one. Their requests are signed before the first is sent.") var keys =
        10_000
    @Option(help: "How often get and head go over the keys; 0: until the time is over.") var passes = 0
    @Option(help: "Bytes of each body that put sends.") var size = 1024
    @Option var accessKey = "rustfsadmin"
    @Option var secretKey = "rustfsadmin"
    @Option var region = "us-east-1"
    @Option(help: "Uses TLS, and trusts the authorities in this PEM file.") var caFile: String?

    func run() async throws {
        let requests = makeRequests()
        let group = MultiThreadedEventLoopGroup(numberOfThreads: loops)
        // All connect first: under load that takes seconds, in which fewer clients would be measured.
        let bootstrap = try makeBootstrap(group: group)
        var channels: [any Channel] = []
        for number in 0..<connections {
            channels.append(try await bootstrap.connect(host: host, port: port[number % port.count]).get())
        }
        let start = NIODeadline.now()
        let processorSecondsAtStart = processorSeconds
        let warmUp = warmUp ?? (kind == .put ? 0 : 1)
        let plan = LoadPlan(
            requests: requests, isHead: kind == .head, countMax: kind == .put ? keys : passes > 0 ? passes * keys : .max,
            interval: rate > 0 ? .nanoseconds(Int64(Double(connections) / rate * 1e9)) : nil,
            measureFrom: start + .nanoseconds(Int64(warmUp * 1e9)),
            end: start + .nanoseconds(Int64((warmUp + seconds) * 1e9)))
        let results = try await withThrowingTaskGroup(of: LoadResult.self) { tasks in
            for (number, channel) in channels.enumerated() {
                let result = channel.eventLoop.submit {
                    let connection = LoadConnection(
                        plan: plan, share: Double(number) / Double(connections), eventLoop: channel.eventLoop)
                    guard channel.isActive else { throw ChannelError.eof }
                    try channel.pipeline.syncOperations.addHandler(connection)
                    return connection.result.futureResult
                }
                tasks.addTask { try await result.get().get() }
            }
            var all = LoadResult()
            for try await result in tasks {
                all.merge(result)
            }
            return all
        }
        report(
            results, processorSeconds: processorSeconds - processorSecondsAtStart,
            seconds: Double((NIODeadline.now() - start).nanoseconds) / 1e9)
        try await group.shutdownGracefully()
        guard results.errors.isEmpty else { throw LoadFailure(errors: results.errors) }
    }

    private func makeBootstrap(group: MultiThreadedEventLoopGroup) throws -> ClientBootstrap {
        let bootstrap = ClientBootstrap(group: group).channelOption(.tcpOption(.tcp_nodelay), value: 1)
        guard let caFile else { return bootstrap }
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.trustRoots = .file(caFile)
        let context = try NIOSSLContext(configuration: configuration)
        let name: String? = (try? SocketAddress(ipAddress: host, port: 0)) == nil ? host : nil
        return bootstrap.channelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandler(NIOSSLClientHandler(context: context, serverHostname: name))
            }
        }
    }

    /// All endpoints get the same ones: a server takes the `Host` that is signed.
    private func makeRequests() -> RequestList {
        var list = RequestList()
        guard kind != .fixed else {
            list.append("GET \(path) HTTP/1.1\r\nHost: \(host):\(port[0])\r\n\r\n")
            return list
        }
        let signer = RequestSigner(
            host: "\(host):\(port[0])", accessKey: accessKey, secretKey: secretKey, region: region, time: time(nil))
        for number in first..<first + keys {
            let key = prefix + (folderSize > 0 ? "\(name(number / folderSize))/\(name(number % folderSize))" : name(number))
            if kind == .list {
                list.append(
                    signer.head(method: "GET", path: "/\(bucket)", query: "list-type=2&start-after=\(key)", bodyByteCount: nil))
                continue
            }
            list.append(
                signer.head(
                    method: kind.rawValue.uppercased(), path: "/\(bucket)/\(key)",
                    bodyByteCount: kind == .put ? size : nil))
        }
        if kind == .put {
            list.body = ByteBuffer(repeating: UInt8(ascii: "b"), count: size)
        }
        return list
    }

    private func name(_ number: Int) -> String {
        // As in object-load. The factor is odd, so no two numbers collide.
        order == .scattered ? String(UInt64(number) &* 0x9e37_79b9_7f4a_7c15, radix: 16) : String(number)
    }

    /// Of this process so far.
    private var processorSeconds: Double {
        var usage = rusage()
        // RUSAGE_SELF, whose imported type differs between platforms.
        unsafe getrusage(0, &usage)
        return Double(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec)
            + Double(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6
    }

    /// - Parameters:
    ///   - processorSeconds: What the generator itself took.
    ///   - seconds: In that time.
    private func report(_ result: LoadResult, processorSeconds: Double, seconds: Double) {
        let elapsed = Double(result.measuredNanoseconds) / 1e9
        let perSecond = elapsed > 0 ? Double(result.latencies.count) / elapsed : 0
        print(
            "requests=\(result.latencies.count) all_requests=\(result.answerCount) seconds=\(rounded(elapsed)) requests_per_second=\(Int(perSecond))",
            "p50_us=\(result.latencies.percentile(0.5)) p99_us=\(result.latencies.percentile(0.99))",
            "max_us=\(result.latencies.microsecondsMax) errors=\(result.errorCount)",
            "generator_cpu_seconds=\(rounded(processorSeconds)) generator_load=\(rounded(processorSeconds / seconds))")
    }

    private func rounded(_ value: Double) -> Double {
        (value * 1000).rounded() / 1000
    }
}

private struct LoadFailure: Error, CustomStringConvertible {
    let errors: [String: Int]

    var description: String {
        "requests have failed: "
            + errors.sorted { $0.value > $1.value }.map { "\($0.key) (\($0.value))" }.joined(separator: ", ")
    }
}
