# The configuration of all nodes of compose.yaml. Every key is described in docs/reference/configuration.md.
metadata:
  engine_type: replicated
  replication:
    listen_address: ":7000"
    nodes:
      - {id: 1, address: "node1:7000"}
      - {id: 2, address: "node2:7000"}
      - {id: 3, address: "node3:7000"}
