/// Stands in for the real type, which needs a connection. No parser uses it.
package struct HTTPRequestRoom: Sendable {}
