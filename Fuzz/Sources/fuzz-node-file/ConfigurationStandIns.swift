import FileAccess
import Logging

// The real types need the whole engine.

struct LocalEngineConfiguration {
    let fileSystem: any FileSystem
    let keyValuePath = ""
    let logger = Logger()
}

package enum ClusterConfiguration {
    package struct Node: Codable, Equatable, Sendable {
        var id: UInt64
        var address: String
    }
}
