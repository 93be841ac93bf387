package import AdminDocuments
package import ServerSettings

/// What the status and the diagnosis need from parts of the server that no route works with.
package struct ServerObservations: Sendable {
    package var loaded: LoadedConfiguration?
    package var recentRequests: @Sendable () -> RecentRequestsDocument? = { nil }
    package var isMasterKeyMissing: @Sendable () -> Bool = { false }
}
