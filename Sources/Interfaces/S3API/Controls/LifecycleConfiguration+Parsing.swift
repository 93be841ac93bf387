package import Authorization
package import MetadataState
package import TextFormats

extension LifecycleConfiguration {
    /// Reads the document of PutBucketLifecycleConfiguration. The errors are those of AWS.
    package init(_ document: XMLElement) throws(S3Error) {
        // MinIO adds the time of the last change.
        try document.expect("ExpiryUpdatedAt", repeated: ["Rule"])
        let elements = document.children.filter { $0.name == "Rule" }
        guard !elements.isEmpty else { throw .malformedXML("at least one Rule is needed") }
        guard elements.count <= Self.ruleCountMax else {
            throw .invalidRequest("The number of lifecycle rules must not exceed the allowed limit of 1000 rules.")
        }
        self.init(rules: [])
        var ids: Set<[UInt8]> = []
        for element in elements {
            let rule: LifecycleRule
            do throws(S3Error) { rule = try LifecycleRule(element) } catch {
                var located = error
                if elements.count > 1 { located.message += " (rule \(rules.count + 1))" }
                throw located
            }
            guard ids.insert(Array(rule.id.utf8)).inserted else {
                throw .invalidArgument(
                    "Rule ID must be unique. Found same ID for more than one rule", name: "ID", value: rule.id)
            }
            rules.append(rule)
        }
    }

    /// Refuses transitions to a storage class that no outside store has.
    package func requireStores(_ store: (_ storageClass: String) -> String?) throws(S3Error) {
        guard let storageClass = storageClasses.first(where: { store($0) == nil }) else { return }
        throw S3Error(
            "InvalidStorageClass", .badRequest,
            "This server has no store for the storage class \(storageClass.prefix(64)). Remove the transition from the rule, "
                + "or use a class such as STANDARD_IA that is a store's storage_class in the server's configuration.")
    }
}

extension LifecycleRule {
    fileprivate init(_ element: XMLElement) throws(S3Error) {
        try element.expect(
            "ID", "Status", "Prefix", "Filter", "Expiration", "NoncurrentVersionExpiration", "AbortIncompleteMultipartUpload",
            repeated: ["Transition", "NoncurrentVersionTransition"])
        let id = try element.exactText("ID") ?? ""
        guard id.utf16.count <= 255 else {
            throw .invalidArgument("ID length should not exceed allowed limit of 255", name: "ID", value: "")
        }
        self.init(
            id: id.isEmpty ? Base64URL.encode((0..<18).map { _ in .random(in: .min ... .max) }) : id,
            isEnabled: try element.required("Status") { ["Enabled": true, "Disabled": false][$0] },
            filter: try LifecycleFilter(of: element))
        if let action = element.child("Expiration") {
            try action.expect("Days", "Date", "ExpiredObjectDeleteMarker", "ExpiredObjectAllVersions")
            if try action.flag("ExpiredObjectAllVersions") == true {
                throw .malformedXML("ExpiredObjectAllVersions is not supported in Expiration")
            }
            (expirationDays, expirationDateMilliseconds) = (try action.count("Days"), try action.midnight())
            expiredMarkers = try action.flag("ExpiredObjectDeleteMarker").map { $0 ? .remove : .keep } ?? .unset
            guard
                [expirationDays != nil, expirationDateMilliseconds != nil, expiredMarkers == .remove].count(where: { $0 }) <= 1
            else { throw .malformedXML("Expiration takes only one of Days, Date and ExpiredObjectDeleteMarker") }
            if expiredMarkers == .remove { try filter.requireOnlyPrefix(for: "ExpiredObjectDeleteMarker") }
        }
        if let action = element.child("NoncurrentVersionExpiration") {
            try action.expect("NoncurrentDays", "NewerNoncurrentVersions")
            (noncurrentDays, newerNoncurrentVersions) = (try action.count("NoncurrentDays"), try newerCount(in: action))
        }
        if let action = element.child("AbortIncompleteMultipartUpload") {
            try action.expect("DaysAfterInitiation")
            abortUploadDays = try action.count("DaysAfterInitiation")
            if abortUploadDays != nil { try filter.requireOnlyPrefix(for: action.name) }
        }
        transitions = try readTransitions(in: element)
        guard self != LifecycleRule(id: self.id, isEnabled: isEnabled, filter: filter) else {
            throw .invalidRequest("At least one action needs to be specified in a rule")
        }
    }

    private func newerCount(in action: XMLElement) throws(S3Error) -> UInt64? {
        let name = "NewerNoncurrentVersions"
        guard let count = try action.count(name) else { return nil }
        guard count <= Self.newerVersionCountMax else {
            throw .invalidArgument("'\(name)' for \(action.name) action must be at most 100", name: name, value: "\(count)")
        }
        return count
    }

    /// Checks the transitions against each other and against the expirations.
    private func readTransitions(in element: XMLElement) throws(S3Error) -> [LifecycleTransition] {
        var found: [LifecycleTransition] = []
        var seen: Set<[String]> = []
        var (hasDays, hasDate) = (expirationDays != nil, expirationDateMilliseconds != nil)
        for action in element.children where action.name.hasSuffix("Transition") {
            let isCurrent = action.name == "Transition"
            let daysName = isCurrent ? "Days" : "NoncurrentDays"
            try action.expect("StorageClass", daysName, isCurrent ? "Date" : "NewerNoncurrentVersions")
            let storageClass = try action.required("StorageClass") { $0.isEmpty ? nil : $0 }
            let (days, date, kept) = (
                try action.count(daysName, mayBeZero: true), try action.midnight(), try newerCount(in: action)
            )
            guard let time = days ?? date, days == nil || date == nil else {
                throw .malformedXML("\(action.name) needs either a number of days or a date")
            }
            if isCurrent { (hasDays, hasDate) = (hasDays || days != nil, hasDate || date != nil) }
            if hasDays, hasDate {
                throw .invalidRequest("Found mixed 'Date' and 'Days' based Expiration and Transition actions in lifecycle rule")
            }
            if let end = isCurrent ? expirationDays ?? expirationDateMilliseconds : noncurrentDays, end <= time {
                let name = days == nil ? "Date" : daysName
                throw .invalidArgument(
                    "'\(name)' in the Expiration action must be greater than '\(name)' in the \(action.name) action",
                    name: name,
                    value: action.value(name) ?? "")
            }
            guard seen.insert([action.name, storageClass]).inserted else {
                throw .invalidRequest("'StorageClass' must be different for '\(action.name)' actions in same 'Rule'")
            }
            let kind: LifecycleTransition.Kind = !isCurrent ? .noncurrentDays : days == nil ? .date : .days
            found.append(LifecycleTransition(kind, time, newerVersionCount: kept, to: storageClass))
        }
        return found
    }
}

extension LifecycleFilter {
    fileprivate init(of rule: XMLElement) throws(S3Error) {
        var conditions = rule
        // A rule without a Filter is read back without one, because minio-py cannot parse an empty one.
        self.init(form: .rulePrefix)
        if let filter = rule.child("Filter"), rule.child("Prefix") != nil {
            guard filter.children.isEmpty, filter.trimmedText.isEmpty else {
                throw .malformedXML("a Rule cannot have both Prefix and Filter")
            }
        } else if let filter = rule.child("Filter") {
            form = .single
            try filter.expect("Prefix", "Tag", "ObjectSizeGreaterThan", "ObjectSizeLessThan", "And")
            guard filter.children.count <= 1 else { throw .malformedXML("several conditions in a Filter must be inside And") }
            conditions = filter
            if let all = filter.child("And") {
                try all.expect("Prefix", "ObjectSizeGreaterThan", "ObjectSizeLessThan", repeated: ["Tag"])
                (conditions, form) = (all, .and)
            }
        }
        if let text = try conditions.exactText("Prefix") { (hasPrefix, prefix) = (true, Array(text.utf8)) }
        guard prefix.count <= ObjectKey.byteCountMax else { throw .invalidRequest("The maximum size of a prefix is 1024") }
        for tag in conditions.children where tag.name == "Tag" {
            try tag.expect("Key", "Value")
            let (key, value) = (try tag.exactText("Key") ?? "", try tag.exactText("Value") ?? "")
            guard (1...128).contains(key.utf16.count), value.utf16.count <= 256, tags.count < 50 else {
                throw .invalidRequest(
                    "A filter has at most 50 tags, with keys of 1 to 128 characters and values of at most 256.")
            }
            guard !tags.contains(where: { $0.key.utf8.elementsEqual(key.utf8) }) else {
                throw .invalidRequest("Duplicate Tag Keys are not allowed.")
            }
            tags.append(ResourceTag(key: key, value: value))
        }
        sizeGreaterThan = try conditions.size("ObjectSizeGreaterThan", min: 0)
        sizeLessThan = try conditions.size("ObjectSizeLessThan", min: 1)
        if let low = sizeGreaterThan, let high = sizeLessThan, high <= low {
            throw .invalidRequest("'ObjectSizeLessThan' has to be a value greater than 'ObjectSizeGreaterThan'.")
        }
    }

    fileprivate func requireOnlyPrefix(for action: String) throws(S3Error) {
        guard tags.isEmpty else { throw .invalidRequest("\(action) cannot be specified with Tags.") }
        guard sizeGreaterThan == nil, sizeLessThan == nil else {
            throw .invalidRequest("\(action) cannot be specified with Object Size.")
        }
    }
}

extension XMLElement {
    fileprivate func count(_ child: String, mayBeZero: Bool = false) throws(S3Error) -> UInt64? {
        guard let count = try parsed(child, { Int32($0) }) else { return nil }
        guard count >= (mayBeZero ? 0 : 1) else {
            throw .invalidArgument(
                "'\(child)' for \(name) action must be a \(mayBeZero ? "nonnegative" : "positive") integer", name: child,
                value: "\(count)")
        }
        return UInt64(count)
    }

    fileprivate func size(_ child: String, min: Int64) throws(S3Error) -> UInt64? {
        guard let size = try parsed(child, { Int64($0) }) else { return nil }
        guard size >= min else { throw .invalidRequest("'\(child)' should be at least \(min).") }
        return UInt64(size)
    }

    /// A date in the past is valid: all matching objects expire at once.
    fileprivate func midnight() throws(S3Error) -> UInt64? {
        guard let date = try parsed("Date", { ISODate.milliseconds($0) ?? ISODate.milliseconds($0 + "T00:00:00Z") }) else {
            return nil
        }
        guard LifecycleDay.real.start(of: date) == date else {
            throw .invalidArgument("'Date' must be at midnight GMT", name: "Date", value: value("Date") ?? "")
        }
        return date
    }
}
