import AdminDocuments
import ArgumentParser
import TextFormats

/// Whom to ask, and whose users are meant.
struct AccessOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "Another account of the configuration: its canonical id, display name or number. (default: the root account)",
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
        switch connection.output {
        case .json: Console.write(bytes: AdminJSON.encode(document))
        case .table: for line in lines { Console.write(line) }
        }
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

    static func + (left: AccessValue, right: AccessValue) -> AccessValue { .list(left.list + right.list) }
}

/// The user, group or role that a command is about.
struct IdentityOptions: ParsableArguments {
    @Option(help: ArgumentHelp("The user.", valueName: "name"))
    var user: String?

    @Option(help: ArgumentHelp("The group.", valueName: "name"))
    var group: String?

    @Option(help: ArgumentHelp("The role.", valueName: "name"))
    var role: String?

    private var given: [IAMIdentity] {
        [(IAMIdentity.Kind.user, user), (.group, group), (.role, role)].compactMap { kind, name in
            name.map { IAMIdentity(kind: kind, name: $0) }
        }
    }

    mutating func validate() throws {
        guard given.count <= 1 else { throw ValidationError("Give only one of --user, --group and --role.") }
    }

    var identityIfAny: IAMIdentity? { given.first }

    var identity: IAMIdentity {
        get throws(AdminFailure) {
            guard let identityIfAny else { throw .usage("Give one of --user, --group and --role.") }
            return identityIfAny
        }
    }
}
