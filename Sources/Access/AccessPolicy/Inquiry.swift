/// One decision in the making: what is asked, what the caller has answered so far, and how much has been compared with it.
///
/// The client chooses many of the texts, and perhaps the policies as well. So there is a bound on the work for both together.
/// A decision that exceeds it is a denial, whatever was found: what has not been compared could have denied the request.
final class Inquiry {
    /// Of a text that policies look at. The longest that AWS allows is an external id.
    static let textByteCountMax = 1224
    /// A step takes about two nanoseconds. The largest policy takes fewer with the longest text.
    private static let stepCountMax = 1 << 19

    let request: Request
    private let context: RequestContext
    /// Some are looked for in all headers, or in the whole query.
    private var answers: [(key: ContextKey, value: ContextValue?)] = []
    @safe @exclusivity(unchecked) private var stepCount = 0
    @safe @exclusivity(unchecked) private(set) var isExcessive = false

    init(_ request: Request, _ context: @escaping RequestContext) {
        self.request = request
        self.context = context
    }

    /// Is told of steps before they are taken. - Returns: whether they may be.
    func takes(_ steps: Int) -> Bool {
        stepCount += steps
        if stepCount > Self.stepCountMax { isExcessive = true }
        return !isExcessive
    }

    /// - Returns: whether the text may be looked at.
    func admits(_ text: String) -> Bool {
        if text.utf8.count > Self.textByteCountMax { isExcessive = true }
        return !isExcessive
    }

    /// In small letters.
    func folded(_ text: String) -> String {
        // What is not ASCII takes much longer.
        takes(text.utf8.reduce(0) { $0 + ($1 < 0x80 ? 1 : 32) }) ? text.lowercased() : ""
    }

    func value(of key: ConditionKey) -> ContextValue? {
        guard takes(4 * answers.count) else { return nil }
        let asked: ContextKey
        switch key {
        case .known(let key): return request.value(of: key)
        case .absent: return nil
        case .asked(let key): asked = key
        }
        if let known = answers.first(where: { $0.key == asked }) { return known.value }
        var answer = context(asked)
        switch answer {
        case .text(let text)?: if !admits(text) { answer = nil }
        case .list(let texts)?: if texts.isEmpty || !texts.allSatisfy(admits) { answer = nil }
        case .number, .flag, .time, nil: break
        }
        answers.append((asked, answer))
        return answer
    }
}
