import AdminDocuments
import Backup
import NIOCore
import NIOHTTP1
import SnapshotLocations
import WebRequests

/// Receives a snapshot from the first node that sends one, checks it on the way, and stores it.
struct SnapshotDownload {
    /// A node checks all records, and all bodies if it expects a loss, before it sends anything.
    private static let startSeconds = 24 * 3600
    private static let silenceSeconds: Int64 = 600

    private let all: AdminClient
    /// The one that sends the snapshot, once that is known.
    private(set) var node: AdminClient
    /// The id of its export there. A node of release 1.0.0 gives none.
    private(set) var exportID: String?
    /// The snapshot lacks objects that cannot be read, or its claim was refused.
    private(set) var isIncomplete = false
    /// The download broke off at a body that `node` will leave out next time.
    private(set) var isRepeatable = false
    private var output: any SnapshotOutput
    private var check = BackupStreamCheck(name: "The download")

    init(from client: AdminClient, to output: any SnapshotOutput) {
        (all, node) = (client, client)
        self.output = output
    }

    /// - Parameter base: the bodies that a differential snapshot leaves out.
    mutating func run(query: String, base: [UInt8]?) async throws -> BackupFile {
        do {
            let file = try await receive(query, base)
            try await output.finish()
            if let warning = output.warning { Console.warn("rustfs-admin: warning: \(warning)") }
            return file
        } catch {
            do { try await output.abandon() } catch { Console.warn("rustfs-admin: warning: \(error)") }
            let mayBeStored = (error as? TransferError)?.kind == .mayBeStored
            if let claim = check.header?.outside?.claim { await release(claim, unless: mayBeStored) }
            guard Task.isCancelled, !mayBeStored else { throw error }
            throw AdminFailure.transferFailed("Interrupted. The snapshot was not stored.")
        }
    }

    private mutating func receive(_ query: String, _ base: [UInt8]?) async throws -> BackupFile {
        let meter = TransferMeter()
        defer { meter.clear() }
        Console.redraw("The node is checking its state")
        let exchange = try await open(query, base)
        defer { exchange.expire() }
        var beginning: [UInt8]? = []
        while var bytes = try await next(of: exchange) {
            // First, so that a damaged stream never gets its end.
            try check.update(bytes)
            beginning?.append(contentsOf: bytes)
            guard let header = check.header else { continue }
            if let first = beginning.take() {
                bytes = first
                meter.expect(header.fileByteCount)
                try output.expect(header.fileByteCount)
            }
            try await output.write(bytes)
            meter.count(bytes.count)
            // The reader of a pipe now has a whole snapshot, so nothing that happens to the connection may fail it.
            if let file = try? check.finish() { return file }
        }
        return try check.finish()
    }

    private mutating func open(_ query: String, _ base: [UInt8]?) async throws -> WebClient.Exchange {
        var found: (exchange: WebClient.Exchange, endpoint: Endpoint, headers: HTTPHeaders)?
        _ = try await all.ask(
            .POST, "/metadata/snapshots/download?\(query)", seconds: Self.startSeconds, isRepeatable: true
        ) { (endpoint, request) async throws(WebFailure) in
            var request = request
            request.body = base
            request.headers.append(("Content-Type", "application/octet-stream"))
            request.headers.append((SnapshotExportDocument.incompleteHeader, "accept"))
            let exchange = try await request.begin()
            let head = try await exchange.cancellable { () async throws(WebFailure) in try await exchange.answer() }
            guard head.status == .ok else { return try await request.answer(after: head, of: exchange) }
            found = (exchange, endpoint, head.headers)
            return nil
        }
        guard let found else { preconditionFailure("`ask` returns only after the status 200") }
        node = AdminClient(endpoints: [found.endpoint], token: all.token, tls: all.tls)
        exportID = found.headers.first(name: SnapshotExportDocument.exportIdHeader)
        isIncomplete = found.headers.contains(name: SnapshotExportDocument.incompleteHeader)
        return found.exchange
    }

    private mutating func next(of exchange: WebClient.Exchange) async throws -> [UInt8]? {
        try Task.checkCancellation()
        let timer = exchange.startTimer(seconds: Self.silenceSeconds)
        defer { timer.cancel() }
        do {
            let bytes = try await exchange.cancellable { () async throws(WebFailure) in try await exchange.read() }
            return bytes.map { Array(buffer: $0) }
        } catch {
            try Task.checkCancellation()
            // A response that has begun cannot say why it fails.
            let export = try? await NodeExport(node: node, id: exportID, location: "the download").progress(seconds: 10)
            isRepeatable = export?.repeatable == true
            let reason = export?.error ?? "\(error)"
            throw AdminFailure.transferFailed("The download broke off, and the snapshot was not stored: \(reason)")
        }
    }

    /// The node drops the claim by itself only if it has not sent everything yet.
    private func release(_ claim: String, unless mayBeStored: Bool) async {
        if !mayBeStored {
            do throws(AdminFailure) {
                _ = try await all.ask(.POST, "/claims/drop", body: AdminJSON.encode(["name": claim]), seconds: 20)
                return
            } catch { if error.document.code == "NoSuchClaim" { return } }
        }
        let condition = mayBeStored ? "if the snapshot was not stored," : "an unused claim may remain, so"
        Console.warn("rustfs-admin: warning: \(condition) run `rustfs-admin store drop-claim \(claim)`.")
    }
}

extension WebClient.Exchange {
    /// Ends the exchange if the task is cancelled meanwhile.
    fileprivate func cancellable<Value: Sendable>(
        _ step: () async throws(WebFailure) -> Value
    ) async throws(WebFailure) -> Value {
        let result = await withTaskCancellationHandler { () async -> Result<Value, WebFailure> in
            do throws(WebFailure) { return .success(try await step()) } catch { return .failure(error) }
        } onCancel: {
            self.expire()
        }
        return try result.get()
    }
}
