# Three nodes on one machine: docs/reference/packages.md. script/package fills in the version.
x-environment: &environment
  RUSTFS_ACCESS_KEY: ${RUSTFS_ACCESS_KEY:?set it in .env}
  RUSTFS_SECRET_KEY: ${RUSTFS_SECRET_KEY:?set it in .env}
  RUSTFS_ADMIN_TOKEN: ${RUSTFS_ADMIN_TOKEN:?set it in .env}
  RUSTFS_ADMIN_METRICS_TOKEN: ${RUSTFS_ADMIN_METRICS_TOKEN:?set it in .env}
  RUSTFS_CLUSTER_SECRET: ${RUSTFS_CLUSTER_SECRET:?set it in .env}

x-node: &node
  image: localhost/rustfs-metadata:@VERSION@
  command: [--config, /etc/rustfs-metadata/server.yaml]
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: [no-new-privileges]
  # By default, Docker never rotates a log. This one holds the audit trail: docs/reference/audit.md.
  logging:
    driver: json-file
    options: {max-size: 100m, max-file: "10"}
  # Longer than s3.limits.shutdown_timeout_seconds.
  stop_grace_period: 60s
  # Podman does not read the one of an OCI image.
  healthcheck:
    test: [CMD, rustfs-health]
    interval: 5s
    timeout: 5s
    start_period: 60s

services:
  node1:
    <<: *node
    environment:
      <<: *environment
      RUSTFS_NODE_ID: "1"
    ports: ["127.0.0.1:9000:9000", "127.0.0.1:9100:9100"]
    volumes: ["node1:/data", "./compose-node.yaml:/etc/rustfs-metadata/server.yaml:ro,z"]
  node2:
    <<: *node
    environment:
      <<: *environment
      RUSTFS_NODE_ID: "2"
    ports: ["127.0.0.1:9001:9000", "127.0.0.1:9101:9100"]
    volumes: ["node2:/data", "./compose-node.yaml:/etc/rustfs-metadata/server.yaml:ro,z"]
  node3:
    <<: *node
    environment:
      <<: *environment
      RUSTFS_NODE_ID: "3"
    ports: ["127.0.0.1:9002:9000", "127.0.0.1:9102:9100"]
    volumes: ["node3:/data", "./compose-node.yaml:/etc/rustfs-metadata/server.yaml:ro,z"]

volumes:
  node1:
  node2:
  node3:
