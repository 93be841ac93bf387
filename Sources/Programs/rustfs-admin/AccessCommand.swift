import AdminDocuments
import ArgumentParser
import TextFormats

/// Whom to ask, and whose users are meant.
struct AccessOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Act on another configured account, given by its canonical id, display name or number. (default: the root account)",
            valueName: "account"))
    var account: String?

    @OptionGroup var connection: ConnectionOptions

    /// For a command that is suggested next.
    var accountArgument: String { account.map { " --account \($0.shellWord)" } ?? "" }
}

/// A subcommand about users, groups, keys, policies or roles.
protocol AccessCommand: AdminCommand {
    var options: AccessOptions { get }
    func carryOut(with iam: AccessClient) async throws(AdminFailure)
}

extension AccessCommand {
    var connection: ConnectionOptions { options.connection }

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        try await carryOut(with: AccessClient(client: client, account: options.account, seconds: seconds()))
    }
}

extension AdminCommand {
    /// - Parameter lines: for people.
    func show(_ document: AccessValue, _ lines: String...) {
        connection.output.show(json: AdminJSON.encode(document), lines: lines)
    }

    /// - Parameters:
    ///   - name: of the list in the document for programs.
    ///   - columns: their titles, and what they show of an item.
    func show(_ name: String, _ items: [AccessValue], _ columns: KeyValuePairs<String, (AccessValue) -> String>) {
        var table = TextTable(columns.map { (title: $0.key, alignment: .left) })
        for item in items { table.add(columns.map { $0.value(item) }) }
        show(.fields([name: .list(items)]), table.lines.joined(separator: "\n"))
    }
}

extension AccessValue {
    /// For people. Control characters, which can redraw a terminal, are escaped.
    var cell: String {
        let text =
            switch self {
            case .text(let text): text
            case .number(let number): "\(number)"
            case .flag(let flag): flag ? "yes" : "no"
            case .list(let items): items.map(\.cell).joined(separator: ", ")
            case .fields: ""
            }
        return text.isEmpty ? "–" : text.printable
    }

    /// One field of each element of a list.
    func each(_ name: String) -> AccessValue { .list(list.map { $0[name] }) }

    /// The managed and the inline policies of an item of `AccessClient.details`.
    func policyNames(of kind: IAMIdentity.Kind) -> AccessValue {
        .list(["AttachedManagedPolicies", "\(kind.rawValue)PolicyList"].flatMap { self[$0].each("PolicyName").list })
    }
}

/// The user, group or role that a command is about.
struct IdentityOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The name of the user.", valueName: "name"))
    var user: String?

    @Option(help: ArgumentHelp("The name of the group.", valueName: "name"))
    var group: String?

    @Option(help: ArgumentHelp("The name of the role.", valueName: "name"))
    var role: String?

    private var given: [IAMIdentity] {
        [(IAMIdentity.Kind.user, user), (.group, group), (.role, role)].compactMap { kind, name in
            name.map { IAMIdentity(kind: kind, name: $0) }
        }
    }

    mutating func validate() throws {
        guard given.count <= 1 else { throw ValidationError("Specify only one of --user, --group and --role.") }
    }

    var identityIfAny: IAMIdentity? { given.first }

    var identity: IAMIdentity {
        get throws(AdminFailure) {
            guard let identityIfAny else { throw .usage("Specify one of --user, --group and --role.") }
            return identityIfAny
        }
    }
}
