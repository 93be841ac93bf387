/// Something that acts in a run and has state of its own, such as the clients or the faults.
class SimulationPart {
    /// The simulation owns its parts, and none is used after it.
    unowned let simulation: Simulation
    let settings: SimulationSettings

    init(_ simulation: Simulation) {
        self.simulation = simulation
        settings = simulation.settings
    }

    final var now: UInt64 { simulation.now }
    final var nodes: [SimulatedNode] { simulation.nodes }
    final var clients: SimulatedClients { simulation.clients }
    final var isHealing: Bool { simulation.isHealing }
    final var tally: InvariantTally { simulation.tally }
}
