package import KeyValueStore
import MetadataState

/// How a local engine is doing, for operators.
package struct LocalEngineStatus: Sendable, Equatable {
    /// The engine is closed. The other fields are then empty.
    package var isClosed: Bool
    /// The last operation that reads see.
    package var appliedIndex: UInt64
    /// Of the whole state at `appliedIndex`: 32 hexadecimal digits.
    package var digest: String
    /// Writes that wait for the next group.
    package var waitingWriteCount: Int
    /// Why no more writes are taken, if so.
    package var writeFailure: String?
    package var storeFigures: [KeyValueStoreStatistic]
}

extension LocalEngine {
    package func status() -> LocalEngineStatus {
        let view = try? publication.view()
        let digest = view?.applied.digest ?? .zero
        return LocalEngineStatus(
            isClosed: view == nil, appliedIndex: view?.applied.index ?? 0, digest: digest.hexadecimal,
            waitingWriteCount: writer.waitingCount, writeFailure: writer.failure?.detail,
            storeFigures: view == nil ? [] : store.statistics())
    }
}
