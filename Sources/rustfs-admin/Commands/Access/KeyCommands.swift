import AdminDocuments
import ArgumentParser
import Foundation
import TextFormats

struct KeyCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "key", abstract: "Access keys, with which S3 clients sign.",
        subcommands: [
            CreateKey.self, ListKeys.self, DisableKey.self, EnableKey.self, DeleteKey.self, ResetMasterKey.self,
        ])
}

/// Whose keys are meant. Who forgets to name a user must not get a key that may do everything.
struct KeyOwner: ParsableArguments {
    @Option(help: ArgumentHelp("The user that signs with the key.", valueName: "name"))
    var user: String?

    @Flag(help: "The root user of the account, who may do everything, instead of --user.")
    var root = false

    mutating func validate() throws {
        guard (user != nil) != root else { throw ValidationError("Give --user or --root.") }
    }
}

struct CreateKey: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create an access key, and show its secret key this once.",
        discussion: "Both keys are made by the server, unless you bring those of another one along.")

    @OptionGroup var owner: KeyOwner

    @Option(help: ArgumentHelp("An access key of your choice: letters, digits and _ . -", valueName: "key"))
    var accessKey: String?

    @Option(help: ArgumentHelp("A file with a secret key of your choice; - is standard input.", valueName: "file"))
    var secretKeyFile: String?

    @Option(
        help: ArgumentHelp("When the key ends: 12h, 90d, or a time like 2030-12-31T23:59:59Z.", valueName: "time"),
        transform: Expiration.time)
    var expires: String?

    @Option(help: ArgumentHelp("What the key is for.", valueName: "text"))
    var description: String?

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        var secret: String?
        if let secretKeyFile {
            secret = try LocalFile.text(secretKeyFile)
        }
        let answer = try await iam.call(
            "CreateAccessKey",
            [
                "UserName": owner.user, "AccessKeyId": accessKey, "SecretAccessKey": secret,
                "ExpirationDate": expires, "Description": description,
            ])
        let key = answer["AccessKey"]
        guard secret == nil else { return show(answer, "Access key: \(key["AccessKeyId"].cell)") }
        show(answer, "Access key: \(key["AccessKeyId"].cell)", "Secret key: \(key["SecretAccessKey"].cell)")
        Console.warn("The secret key is not shown again.")
    }
}

private enum Expiration {
    private static let secondsByUnit: [Character: Int] = ["h": 3600, "d": 86_400]
    private static let countMax = 100_000

    /// - Parameter text: `12h`, `90d`, or a time, which the server reads.
    @Sendable
    static func time(_ text: String) throws -> String {
        if let time = WrittenTime.rfc3339(text) { return time }
        guard !WrittenTime.lacksZone(text) else {
            throw ValidationError("add a time zone: Z for UTC, or an offset like +01:00")
        }
        if text.contains("-") { return text }
        guard let seconds = text.last.flatMap({ secondsByUnit[$0] }), let count = Int(text.dropLast()),
            (1...countMax).contains(count)
        else { throw ValidationError("give hours (12h), days (90d) or a time (2030-12-31T23:59:59Z)") }
        return Date(timeIntervalSinceNow: Double(count * seconds)).ISO8601Format()
    }
}

extension AccessValue {
    /// Of an access key.
    var keyStatus: String {
        let expiry = self["ExpirationDate"].text
        // Both are in UTC and whole seconds, so that the order of the texts is that of the times.
        if !expiry.isEmpty, expiry <= Date().ISO8601Format() { return "expired" }
        return self["Status"].text == "Active" ? "enabled" : "disabled"
    }
}

struct ListKeys: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List the access keys of a user.")

    @OptionGroup var owner: KeyOwner

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(
            "AccessKeyMetadata", try await iam.list("ListAccessKeys", "AccessKeyMetadata", ["UserName": owner.user]),
            [
                "ACCESS KEY": { $0["AccessKeyId"].cell },
                "STATUS": { $0.keyStatus },
                "CREATED": { $0["CreateDate"].cell },
                "EXPIRES": { $0["ExpirationDate"].cell },
                "DESCRIPTION": { $0["Description"].cell },
            ])
    }
}

extension AccessClient {
    fileprivate func setStatus(_ status: String, ofKey id: String) async throws(AdminFailure) -> AccessValue {
        try await call("UpdateAccessKey", ["AccessKeyId": id, "Status": status])
    }
}

struct DisableKey: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "disable", abstract: "Refuse an access key until it is enabled.")

    @Argument(help: "The access key.")
    var key: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(try await iam.setStatus("Inactive", ofKey: key), "Access key \(key) is disabled.")
    }
}

struct EnableKey: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "enable", abstract: "Accept an access key again.")

    @Argument(help: "The access key.")
    var key: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(try await iam.setStatus("Active", ofKey: key), "Access key \(key) is enabled.")
    }
}

struct DeleteKey: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "delete", abstract: "Delete an access key.")

    @Argument(help: "The access key.")
    var key: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(
            try await iam.call("DeleteAccessKey", ["AccessKeyId": key]), "Access key \(key) is deleted.")
    }
}

struct ResetMasterKey: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "reset-master", abstract: "End the access keys of all users, after the master key was lost.",
        discussion: """
            Without it nobody can read their secret keys. All accounts are concerned, and all sessions end. Users, groups, policies \
            and roles stay, and so do the keys of the configuration. Keys that have ended are listed until they are deleted.
            """)

    @Flag(help: "Do not ask for confirmation.")
    var yes = false

    @OptionGroup var connection: ConnectionOptions

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        try Console.confirm("End the access keys of all users, in every account, and all sessions?", isGiven: yes)
        let iam = AccessClient(client: client, account: nil, seconds: seconds())
        show(
            try await iam.call("ResetSealingKey", [:]),
            "The access keys of all users have ended. `rustfs-admin key create --user USER` makes a new one.")
    }
}
