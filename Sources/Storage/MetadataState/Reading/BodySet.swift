package import BodyIdentity

/// The stored bodies of an object with many parts. Its readers share one instance, by whose identity they pin all bodies at once.
package final class BodySet: Hashable, Sendable {
    package let ids: Set<BodyID>

    package init(_ ids: [BodyID]) { self.ids = Set(ids) }

    package static func == (left: BodySet, right: BodySet) -> Bool { left === right }

    package func hash(into hasher: inout Hasher) { hasher.combine(ObjectIdentifier(self)) }
}
