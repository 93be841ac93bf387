/// A page of a listing in the making, which is left and taken up again in the same view.
///
/// What a listing passes over without showing it (deleted keys, others' buckets) has no bound, and all requests share the threads that read.
/// So it is read in steps, between which they serve other requests.
package struct PartialPage<Page: Sendable>: Sendable {
    package enum Place: Sendable {
        case start
        /// A key of the store.
        case at([UInt8])
        /// The page is complete.
        case end
    }

    package var page: Page
    package var place = Place.start
    /// Entries that one step passes over at most. A thousand take some 0.4 ms.
    package let hiddenCountMax: Int

    /// - Parameter page: an empty one.
    package init(_ page: Page, hiddenCountMax: Int = 1024) {
        self.page = page
        self.hiddenCountMax = hiddenCountMax
    }

    package var isComplete: Bool {
        if case .end = place { true } else { false }
    }
}
