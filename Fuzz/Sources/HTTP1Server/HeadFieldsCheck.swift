package import NIOHTTP1

/// Lets the fuzz target reach `HTTPRequestHeadFields`, which is internal.
package enum HeadFieldsCheck {
    package static func read(_ head: HTTPRequestHead) { _ = HTTPRequestHeadFields(head) }
}
