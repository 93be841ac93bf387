import Testing
import TextFormats

@Suite("Escapes in URLs")
struct URLEscapeTests {
    @Test(
        "encoding-type=url escapes as AWS does",
        arguments: [
            ("test_file(3).png", "test_file%283%29.png"), ("a b+c", "a+b%2Bc"), ("a/b", "a/b"), ("~*-_.", "%7E*-_."),
            ("ä", "%C3%A4"), ("\u{0}\n", "%00%0A"), ("😀", "%F0%9F%98%80"), ("100%", "100%25"), ("", ""),
            ("&<>\"'", "%26%3C%3E%22%27"),
        ])
    func urlEscapes(key: String, expected: String) {
        #expect(URLEscape.encode(Array(key.utf8)) == expected)
    }
}
