package import AdminDocuments
package import ServerSettings

/// What the status, the diagnosis and traces need from parts of the server that no route works with.
package struct ServerObservations: Sendable {
    package var traces: Traces?
    package var loaded: LoadedConfiguration?
    package var recentRequests: @Sendable () -> RecentRequestsDocument? = { nil }
    package var isMasterKeyMissing: @Sendable () -> Bool = { false }
}
