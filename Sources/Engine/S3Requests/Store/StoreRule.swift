import Engines
import TextFormats

/// What a lifecycle rule of a store's bucket does to our objects, which have any size and no tags.
///
/// It reads the format of AWS, which R2, Backblaze and Wasabi share, MinIO's additions to it, and Google's own format. A filter that
/// it does not know is taken to match, and an action that it does not know is reported.
struct StoreRule {
    private static let remedy = "remove it, or give the store a prefix that it does not cover"
    /// Any other condition of Google's, such as a date or a storage class, may spare an old version forever.
    private static let broadConditions: Set = ["Age", "DaysSinceNoncurrentTime", "IsLive", "MatchesPrefix"]

    /// Empty if the rule leaves the current versions of our objects alone.
    private(set) var verdicts: [S3OutsideStore.Verdict] = []
    /// In a versioned bucket, it removes what we have deleted.
    private(set) var freesSpace = false
    private let name: String

    /// - Parameter root: the prefix of all our keys.
    init(_ rule: XMLElement, root: String) {
        name = rule.value("ID").map { "the rule '\(String($0.prefix(255)).printable)'" } ?? "a rule"
        if rule.name != "Rule" {
            // MinIO notes when the rules were changed.
            if rule.name != "ExpiryUpdatedAt" { doubt(rule) }
        } else if let action = rule.child("Action") {
            readGoogle(action, condition: rule.child("Condition") ?? XMLElement(name: "Condition"), root: root)
        } else if rule.value("Status") != "Disabled" {
            readAmazon(rule, root: root)
        }
    }

    private mutating func readAmazon(_ rule: XMLElement, root: String) {
        let filters = [rule, rule.child("Filter"), rule.child("Filter")?.child("And")].compactMap { $0 }
        let prefix = filters.compactMap { $0.child("Prefix")?.text }.max() ?? ""
        let needsTag = filters.contains { $0.child("Tag")?.value("Key")?.isEmpty == false }
        guard !needsTag, root.hasPrefix(prefix) || prefix.hasPrefix(root) else { return }
        let coversAll = root.hasPrefix(prefix) && !filters.flatMap(\.children).contains { $0.name.hasPrefix("ObjectSize") }
        for element in rule.children {
            switch element.name {
            case "ID", "Status", "Prefix", "Filter", "AbortIncompleteMultipartUpload", "NoncurrentVersionTransition": break
            case "Expiration", "AllVersionsExpiration":
                for part in element.children where part.name != "ExpiredObjectDeleteMarker" {
                    if part.name == "Days" || part.name == "Date" { delete() } else { doubt(part) }
                }
            case "NoncurrentVersionExpiration", "DelMarkerExpiration":
                // A segment has one version, so a rule that keeps the newest old ones keeps it forever.
                if coversAll, element.value("NewerNoncurrentVersions") ?? "0" == "0" { freesSpace = true }
            case "Transition": if !element.children.isEmpty { move(to: element.value("StorageClass") ?? "another class") }
            default: doubt(element)
            }
        }
    }

    private mutating func readGoogle(_ action: XMLElement, condition: XMLElement, root: String) {
        let matches = condition.children.filter { $0.name == "MatchesPrefix" }
        let prefixes = matches.isEmpty ? [""] : matches.flatMap { $0.children.isEmpty ? [$0] : $0.children }.map(\.trimmedText)
        guard prefixes.contains(where: { root.hasPrefix($0) || $0.hasPrefix(root) }) else { return }
        let needsNewer = condition.value("NumberOfNewerVersions").flatMap { Int($0) } ?? 0 > 0
        let needsOld =
            condition.value("IsLive")?.lowercased() == "false"
            || condition.children.contains { $0.name.contains("NoncurrentTime") }
        if needsNewer || needsOld {
            let isBroad = condition.children.allSatisfy { Self.broadConditions.contains($0.name) }
            freesSpace = action.child("Delete") != nil && isBroad && prefixes.contains { root.hasPrefix($0) }
            return
        }
        for element in action.children.isEmpty ? [action] : action.children {
            switch element.name {
            case "AbortIncompleteMultipartUpload": break
            case "Delete": delete()
            case "SetStorageClass": move(to: element.trimmedText)
            default: doubt(element)
            }
        }
    }

    private mutating func delete() { verdicts.append((.failed, "\(name) would delete bodies that are in use: \(Self.remedy)")) }

    private mutating func move(to storageClass: String) {
        if storageClass == "GLACIER" || storageClass == "DEEP_ARCHIVE" {
            verdicts.append((.failed, "\(name) would archive bodies, which makes them unreadable: \(Self.remedy)"))
        } else {
            let target = String(storageClass.prefix(64)).printable
            verdicts.append((.warning, "\(name) moves bodies to \(target), where they must stay readable without a restore"))
        }
    }

    private mutating func doubt(_ element: XMLElement) {
        let unknown = String(element.name.prefix(64)).printable
        verdicts.append((.warning, "\(name) has the unknown element \(unknown): make sure that it deletes no bodies"))
    }
}
