import Addresses
import Testing

@Suite("The URL of a service is read")
struct ServiceURLTests {
    @Test(
        "Host, port and what a request names",
        arguments: [
            ("https://login.example.com", "login.example.com:443", "/", "login.example.com"),
            ("https://a.example/", "a.example:443", "/", "a.example/"),
            ("https://a.example:8443/b/c?d=e", "a.example:8443", "/b/c?d=e", "a.example:8443/b/c?d=e"),
            ("https://a.example?d", "a.example:443", "/?d", "a.example?d"), ("https://[::1]/b", "[::1]:443", "/b", "[::1]/b"),
            ("http://127.0.0.1:80/b", "127.0.0.1:80", "/b", "127.0.0.1:80/b"),
            ("http://[::1]:8080", "[::1]:8080", "/", "[::1]:8080"),
            ("http://localhost", "localhost:80", "/", "localhost"),
        ])
    func good(text: String, address: String, target: String, name: String) throws {
        let url = try ServiceURL(text)
        #expect("\(url.address)" == address && url.target == target && url.name == name && "\(url)" == text)
    }

    @Test(
        "Anything else is refused with a reason",
        arguments: [
            ("", "does not begin"), ("a.example", "does not begin"), ("ftp://a.example", "does not begin"),
            ("HTTPS://a.example", "does not begin"), ("http://a.example", "not encrypted"), ("https://", "no host"),
            ("https:///a", "no host"), ("https://a:b", "no port number"), ("https://a:1:2", "needs brackets"),
            ("https://user@a.example", "user name or a password"), ("https://u:p/w#@a.example", "user name or a password"),
            ("https://a.example/#b", "fragment"),
            ("https://a.example/ b", "fragment"),
            ("http://127.0.0.1.example", "not encrypted"), ("https://[::1", "not closed"),
        ])
    func bad(text: String, reason: String) {
        do throws(AddressProblem) {
            let url = try ServiceURL(text)
            Issue.record("\(text) became \(url)")
        } catch {
            #expect(error.description.contains(reason), "\(text): \(error)")
        }
    }

    @Test(
        "A message that repeats a value loses its secrets, and nothing else",
        arguments: [
            ("http://u:p@h/a", "http://…@h/a"), ("s3://u:p/w @?x@b/k", "s3://…@b/k"), ("u:p@h:1", "…@h:1"),
            ("https://token@h?a=b", "https://…@h?…"), ("https://h/a@b", "https://h/a@b"), ("a@b.example", "a@b.example"),
            ("arn:aws:iam::1:user/a@b", "arn:aws:iam::1:user/a@b"),
        ])
    func hiding(value: String, shown: String) {
        #expect("is '\(value)'.".hidingCredentials(of: [value]) == "is '\(shown)'.")
    }
}
