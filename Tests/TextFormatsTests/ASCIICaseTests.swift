import Testing
import TextFormats

@Suite("Comparison without regard to case")
struct ASCIICaseTests {
    @Test(
        "Only letters are equal to another byte, wherever they stand", arguments: [(3, 1), (8, 0), (8, 7), (13, 8), (13, 12)])
    func ignoringCase(length: Int, place: Int) {
        func text(_ scalar: UInt8) -> String {
            String(repeating: "x", count: place) + String(Unicode.Scalar(scalar))
                + String(repeating: "-", count: length - place - 1)
        }
        func lower(_ scalar: UInt8) -> UInt8 { (65...90).contains(scalar) ? scalar + 32 : scalar }
        // The bytes of "Á" and "á" differ as those of "A" and "a" do.
        let scalars = Array(UInt8(0)..<128) + [0xC1, 0xE1]
        let texts = scalars.map(text)
        for (left, leftText) in zip(scalars, texts) {
            let equal = zip(scalars, texts).filter { ASCIICase.equal(leftText, $1) }.map(\.0)
            let prefixes = zip(scalars, texts).filter { ASCIICase.hasPrefix(leftText + "rest", $1) }.map(\.0)
            let expected = scalars.filter { lower($0) == lower(left) }
            #expect(equal == expected && prefixes == expected, "\(left)")
        }
    }
}
