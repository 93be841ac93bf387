# See docs/reference/packages.md#kubernetes. The objects have fixed names, so give each cluster its own namespace.
image:
  repository: localhost/rustfs-metadata
  # The default is the chart's version.
  tag: ""
# One entry for each pod, in order. A pod that is added later, or has lost its volume, needs an unused id and `join: true`.
nodes: [{id: 1}, {id: 2}, {id: 3}]
# Set this to false to try the chart on one machine.
separateMachines: true
# Each volume holds a full copy of the data. Kubernetes does not let an upgrade change these two.
storage:
  size: 20Gi
  className: ""
resources:
  requests: {cpu: 500m, memory: 1Gi}
# Settings for all members and readers (docs/reference/configuration.md). A change restarts the pods one at a time.
# With `openid`, the pods find the CA of Kubernetes in /etc/kubernetes-ca/ca.crt.
config: {}
# Secrets to mount at /etc/rustfs-secrets/NAME, for settings that name files, such as tls.certificate_file.
secretMounts: []
backup:
  # Needs the secret rustfs-backup.
  enabled: false
  # In UTC.
  schedule: "0 2 * * *"
podMonitor:
  # Needs the Prometheus Operator, and RUSTFS_ADMIN_METRICS_TOKEN in the secret rustfs.
  enabled: false
  # Those by which your Prometheus selects its monitors.
  labels: {}
readers:
  # Needs the secret rustfs-reader-token.
  enabled: false
  # Set this if the first address of a pod is IPv6.
  ipv6: false
  minReplicas: 2
  maxReplicas: 8
  # Enable this only if an adapter serves rustfs_metadata_gate_utilization: the autoscaler does not scale down without it.
  scaleOnGateUtilization: false
  resources:
    requests: {cpu: "1", memory: 1Gi, ephemeral-storage: 5Gi}
