import TextFormats

extension ServerConfiguration {
    package struct Lifecycle: Sendable, Equatable {
        /// False: this node deletes nothing by lifecycle rules.
        package var isEnabled: Bool
        package var daySeconds: Int

        init(reading section: ConfigurationSection, _ reader: ConfigurationReader) {
            isEnabled = section.value("enabled", .truth, default: true, environment: "RUSTFS_LIFECYCLE_ENABLED").value
            let day = section.value(
                "day_seconds", .duration(1...86_400, in: .seconds), default: 86_400, environment: "RUSTFS_LIFECYCLE_DAY_SECONDS"
            )
            daySeconds = day.value
            if daySeconds < 86_400 {
                reader.report(
                    .warning, about: day, "shortens the days of all lifecycle rules: use it only with data that you can lose")
            }
        }
    }
}
