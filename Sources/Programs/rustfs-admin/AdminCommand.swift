import Addresses
import AdminDocuments
import ArgumentParser
import NIOHTTP1
import ProgramMain
import TextFormats

/// A subcommand: it asks, and shows what comes.
protocol AdminCommand: AsyncParsableCommand {
    var connection: ConnectionOptions { get }
    func carryOut(with client: AdminClient) async throws(AdminFailure)
}

extension AdminCommand {
    mutating func run() async throws {
        do throws(AdminFailure) { try await carryOut(with: try connection.client()) } catch {
            throw error.show(as: connection.output)
        }
    }

    /// Seconds that a command may take.
    func seconds(otherwise: Int = 60) -> Int { connection.timeout ?? otherwise }

    /// The answer to a GET, or to a POST if there is a body.
    func document<Document: Decodable>(
        _ client: AdminClient, _ path: String, posting body: [UInt8]? = nil, secondsDefault: Int = 60
    ) async throws(AdminFailure) -> Document {
        let answer = try await client.ask(
            body == nil ? .GET : .POST, path, body: body, seconds: seconds(otherwise: secondsDefault))
        return try AdminClient.decode(Document.self, answer)
    }

    /// Has a command carried out. - Parameter sentence: what a person is told when it is done.
    func command(
        _ client: AdminClient, _ method: HTTPMethod, _ path: String, body: [UInt8]? = nil, query: String = "",
        seconds: Int, sentence: String
    ) async throws(AdminFailure) {
        let target = "\(path)?timeout_ms=\(seconds * 1000)" + (query.isEmpty ? "" : "&\(query)")
        let answer = try await client.ask(method, target, body: body, seconds: seconds)
        connection.output.show(json: answer, lines: [sentence])
    }
}

extension AdminFailure {
    /// - Returns: what the program ends with.
    func show(as output: ConnectionOptions.Output) -> ExitCode {
        if case .verdict = self { return exitCode }
        var shown = document
        shown.message = shown.message.hidingCredentialsOfArguments
        if output == .json { Console.write(bytes: AdminJSON.encode(shown)) }
        Console.warn("rustfs-admin: \(message.hidingCredentialsOfArguments)")
        return exitCode
    }
}

/// The id of a node as an argument.
struct NodeNumber: ExpressibleByArgument {
    var rawValue: UInt64

    init?(argument: String) {
        guard let value = UInt64(argument), (1...UInt64(Int64.max)).contains(value) else { return nil }
        rawValue = value
    }
}

/// `host:port` as an argument.
struct NodeAddress: ExpressibleByArgument {
    var text: String

    init?(argument: String) {
        guard (try? NetworkAddress(ofPeer: argument)) != nil else { return nil }
        text = argument
    }
}

/// A bucket as an argument: its name, or `s3://name/prefix` as other tools take it.
struct BucketArgument: ExpressibleByArgument {
    let name: String
    private let ownPrefix: String

    init(argument: String) {
        let path = argument.utf8.dropFirst(argument.lowercased().hasPrefix("s3://") ? 5 : 0)
        let name = path.prefix { $0 != UInt8(ascii: "/") }
        self.name = String(decoding: name, as: UTF8.self)
        ownPrefix = String(decoding: path.dropFirst(name.count + 1), as: UTF8.self)
    }

    /// The name, for a command that takes no prefix. It needs no escaping in a URL.
    func whole(because reason: String = "This command applies to a whole bucket") throws(AdminFailure) -> String {
        try refuseCredentials()
        guard ownPrefix.isEmpty else { throw .usage("\(reason): remove '/\(ownPrefix)'.") }
        guard !name.isEmpty, name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-._".contains($0)) }) else {
            throw .usage("'\(name)' is not a bucket name.")
        }
        return name
    }

    /// - Parameter option: the value of `--prefix`.
    func prefix(or option: String) throws(AdminFailure) -> String {
        try refuseCredentials()
        guard ownPrefix.isEmpty || option.isEmpty else {
            throw .usage("Specify the prefix in --bucket or in --prefix, not in both.")
        }
        return ownPrefix + option
    }

    /// A secret key may contain a slash, which splits it between the name and the prefix.
    private func refuseCredentials() throws(AdminFailure) {
        guard name.contains(":"), (name + ownPrefix).contains("@") else { return }
        throw .usage("The bucket \(AddressProblem.credentials); specify only its name.")
    }
}

extension String {
    /// The parts between commas. Empty ones are kept, so that they are refused.
    var listItems: [String] { split(separator: ",", omittingEmptySubsequences: false).map { String($0.drop { $0 == " " }) } }

    /// Quoted, for a command that the operator may paste into a shell.
    var shellWord: String {
        let quoted = { (escapes: [Unicode.Scalar: String]) in unicodeScalars.map { escapes[$0] ?? String($0) }.joined() }
        guard printable != self else { return "'\(quoted(["'": #"'\''"#]))'" }
        return "$'\(quoted(["'": #"\'"#, "\\": #"\\"#]).printable)'"
    }
}
