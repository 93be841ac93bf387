package import MetadataState

/// Releases the reservations of writers that have died. It needs no store.
package enum ReservationExpiry {
    /// Counted from the last renewal. The minimum keeps uploads working where days are shortened.
    package static func lifetimeMilliseconds(_ day: LifecycleDay) -> UInt64 { max(day.milliseconds, 60_000) }

    package static func steps(before milliseconds: UInt64, after copy: OutsideCopy? = nil) -> OutsideSteps<Void> {
        .read { state throws(MetadataReadError) in
            let page = try state.reservations(after: copy, countMax: StoreSteps.pageCount)
            let rest: OutsideSteps<Void> =
                page.count < StoreSteps.pageCount ? .done(()) : steps(before: milliseconds, after: page.last?.copy)
            let lapsed = page.filter { $0.milliseconds < milliseconds }.map(\.copy)
            if lapsed.isEmpty { return rest }
            return .write(.expire(lapsed, before: milliseconds)) { _ in rest }
        }
    }
}
