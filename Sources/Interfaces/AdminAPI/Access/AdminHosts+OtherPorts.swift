package import HTTP1Server

extension AdminHosts {
    /// For a port that has errors of its own.
    package func accepts(hostOf request: HTTPRequest) -> Bool { refusal(of: request) == nil }
}
