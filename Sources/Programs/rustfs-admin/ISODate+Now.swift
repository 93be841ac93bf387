import FoundationEssentials
import TextFormats

extension ISODate {
    /// By this machine's clock, in whole seconds.
    static func text(secondsFromNow: Double) -> String { text(seconds: Int64(Date().timeIntervalSince1970 + secondsFromNow)) }
}
