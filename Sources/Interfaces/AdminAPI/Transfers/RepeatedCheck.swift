import HTTP1Server
import NIOHTTP1

/// Checks a caller's credentials during a transfer, which must end when its token is revoked.
struct RepeatedCheck {
    private let credentials: AdminCredentials
    private let request: HTTPRequest
    private var due = ContinuousClock.now

    init(_ credentials: AdminCredentials, _ request: HTTPRequest) { (self.credentials, self.request) = (credentials, request) }

    func run() async throws(AdminError) {
        // The token's file is not read for a cancelled task, which would be logged as a fault of the file.
        if Task.isCancelled { throw .transferBroken }
        _ = try await credentials.check(request)
    }

    mutating func runIfDue() async throws(AdminError) {
        guard due <= .now else { return }
        try await run()
        due = .now + .seconds(1)
    }
}

extension AdminError {
    static let transferBroken = AdminError(.badRequest, "TransferFailed", "The transfer broke off. Nothing was changed.")
}
