import Authorization
package import MetadataState
import Migration
import NIOCore
import S3API
import TextFormats

/// Another server's lifecycle rules, reduced to what this service can do. The result never deletes more than the original.
package struct SourceLifecycle: Sendable {
    /// Leaving one of these out only keeps data longer. Any other unknown element may be a condition, so its whole rule goes.
    private static let omittedActions: Set = [
        "Transition", "NoncurrentVersionTransition", "DelMarkerExpiration", "AllVersionsExpiration", "ExpiredObjectAllVersions",
    ]

    private static let trialPrefix = "rustfs-migrate-trial-"

    /// Whether these are the rules of a `trial`.
    let isTrial: Bool
    /// Without ids, which a server makes up for rules that have none.
    package private(set) var configuration = LifecycleConfiguration(rules: [])
    /// What was left out.
    package private(set) var remarks: [String] = []
    private var root = XMLElement(name: "LifecycleConfiguration")

    package init(_ document: [UInt8]) throws {
        let rules = try XMLReader.read(document).all("Rule")
        isTrial = !rules.isEmpty && rules.allSatisfy { $0.value("ID")?.hasPrefix(Self.trialPrefix) == true }
        for (index, var rule) in rules.enumerated() {
            let name = "rule " + (rule.value("ID").flatMap { $0.isEmpty ? nil : "'\($0)'" } ?? "\(index + 1)")
            let omitted = Self.removeActions(from: &rule)
            if !omitted.isEmpty { remarks.append("\(name): \(omitted.sorted().joined(separator: " and ")) is not copied") }
            if rule.children.allSatisfy({ ["ID", "Status", "Prefix", "Filter"].contains($0.name) }) { continue }
            Self.joinConditions(of: &rule)
            do throws(S3Error) {
                var parsed = try LifecycleConfiguration(XMLElement(name: root.name, children: [rule])).rules[0]
                parsed.id = ""
                configuration.rules.append(parsed)
                root.children.append(rule)
            } catch { remarks.append("\(name) is not copied: \(error.message)") }
        }
    }

    /// The same rules, but disabled, and with ids by which a later run recognizes them.
    var trial: SourceLifecycle {
        var trial = self
        for index in root.children.indices {
            trial.configuration.rules[index].isEnabled = false
            trial.root.children[index].children =
                [XMLElement(name: "ID", text: "\(Self.trialPrefix)\(index + 1)"), XMLElement(name: "Status", text: "Disabled")]
                + root.children[index].children.filter { $0.name != "ID" && $0.name != "Status" }
        }
        return trial
    }

    /// In any order. They are counted, because a rule that has lost a condition may equal another one.
    func hasSameRules(as other: SourceLifecycle) -> Bool {
        let (rules, others) = (configuration.rules, other.configuration.rules)
        return rules.count == others.count
            && rules.allSatisfy { rule in rules.count { $0 == rule } == others.count { $0 == rule } }
    }

    /// For PutBucketLifecycleConfiguration.
    package var document: [UInt8] {
        var buffer = ByteBuffer()
        func write(_ element: XMLElement) {
            buffer.writeString("<\(element.name)>")
            let text = Array(element.text.utf8)
            XMLEscape.write(text.span, to: &buffer)
            for child in element.children { write(child) }
            buffer.writeString("</\(element.name)>")
        }
        write(root)
        return Array(buffer.readableBytesView)
    }

    private static func removeActions(from element: inout XMLElement) -> Set<String> {
        var names = Set(element.children.filter { $0.trimmedText != "false" }.map(\.name)).intersection(omittedActions)
        element.children.removeAll { omittedActions.contains($0.name) }
        if let index = element.children.firstIndex(where: { $0.name == "Expiration" }) {
            names.formUnion(removeActions(from: &element.children[index]))
        }
        return names
    }

    /// MinIO allows conditions side by side, and a `Prefix` on the rule where S3 requires a `Filter`. All of them must hold.
    private static func joinConditions(of rule: inout XMLElement) {
        let filters = rule.all("Filter")
        var conditions = rule.all("Prefix") + filters.flatMap(\.children)
        let countsVersions = rule.child("NoncurrentVersionExpiration")?.child("NewerNoncurrentVersions") != nil
        guard !filters.isEmpty || countsVersions, filters.allSatisfy({ $0.trimmedText.isEmpty }) else { return }
        if conditions.count > 1 { conditions.removeAll { $0 == XMLElement(name: "Prefix") } }
        if conditions.count > 1 { conditions = [XMLElement(name: "And", children: conditions)] }
        rule.children.removeAll { $0.name == "Prefix" || $0.name == "Filter" }
        rule.children.append(XMLElement(name: "Filter", children: conditions))
    }
}
