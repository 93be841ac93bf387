/// The samples of the server. Their names begin with `rustfs_metadata_`, and those of counters end with `_total`.
extension MetricSample {
    package static func gauge(_ name: String, _ help: String, _ value: Double, labels: [(String, String)] = []) -> Self {
        MetricSample(name: "rustfs_metadata_\(name)", help: help, labels: labels, value: value)
    }

    package static func gauge(_ name: String, _ help: String, _ value: some BinaryInteger, labels: [(String, String)] = [])
        -> Self
    {
        gauge(name, help, Double(value), labels: labels)
    }

    package static func flag(_ name: String, _ help: String, _ isSet: Bool, labels: [(String, String)] = []) -> Self {
        gauge(name, help, isSet ? 1.0 : 0.0, labels: labels)
    }

    package static func counter(_ name: String, _ help: String, _ value: some BinaryInteger, labels: [(String, String)] = [])
        -> Self
    {
        MetricSample(name: "rustfs_metadata_\(name)_total", help: help, kind: .counter, labels: labels, value: Double(value))
    }
}
