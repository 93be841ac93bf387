/// Stands in for the declaration beside the sender, which no parser uses.
package typealias BodyStream = UInt64
