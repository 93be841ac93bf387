import AccessPolicy
import Authorization
import Testing

@Suite struct PolicyBudgetTests {
    @Test("An account that has compiled for too long has to pause, and no other")
    func time() {
        let (budget, start) = (PolicyBudget(byteCountMax: 1), ContinuousClock.now)
        budget.charge(.seconds(1), to: "a", at: start)
        #expect(budget.pause(of: "a", at: start) == .zero)
        budget.charge(.milliseconds(100), to: "a", at: start)
        #expect(budget.pause(of: "a", at: start) == .milliseconds(400))
        #expect(budget.pause(of: "b", at: start) == .zero)
        #expect(budget.pause(of: "a", at: start + .seconds(1)) == .zero)
    }

    @Test("Many small policies count like a large one")
    func smallPolicies() throws {
        let budget = PolicyBudget(byteCountMax: 100_000)
        var policies = try (0..<200).map { number in
            let text = #"{"Statement":{"Effect":"Deny","Action":"*","Resource":"*"}}"#
            let policy = try Policy(Array(text.utf8), kind: .identity, name: "\(number)")
            budget.charge(policy, to: "a")
            return policy
        }
        #expect(budget.isExhausted(by: "a"))
        policies.removeLast(100)
        #expect(withExtendedLifetime(policies) { !budget.isExhausted(by: "a") })
    }

    @Test("A policy counts for as long as something holds it")
    func memory() throws {
        let budget = PolicyBudget(byteCountMax: 10_000)
        @inline(never) func holdPolicy() throws {
            let text =
                "{" + String(repeating: " ", count: 3000) + #""Statement":{"Effect":"Deny","Action":"*","Resource":"*"}}"#
            let policy = try Policy(Array(text.utf8), kind: .identity, name: "large")
            budget.charge(policy, to: "a")
            let isExhausted = withExtendedLifetime(policy) { budget.isExhausted(by: "a") }
            #expect(isExhausted)
        }
        try holdPolicy()
        #expect(!budget.isExhausted(by: "a"))
    }
}
