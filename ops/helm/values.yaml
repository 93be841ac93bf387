# See docs/reference/packages.md#kubernetes. The objects have fixed names, so give each cluster its own namespace.
image:
  repository: localhost/rustfs-metadata
  # The default is the chart's version.
  tag: ""
# The secrets for a private registry, such as [{name: registry}].
imagePullSecrets: []
# One entry for each pod, in order. A pod that is added later, or has lost its volume, needs an unused id and `join: true`.
nodes: [{id: 1}, {id: 2}, {id: 3}]
# Set this to false to try the chart on one machine.
separateMachines: true
# These three are as in a pod's spec. They also apply to readers and backups, unless `readers` or `backup` has its own.
nodeSelector: {}
tolerations: []
# Without a labelSelector, members are spread among themselves, and so are readers. For zones:
# [{topologyKey: topology.kubernetes.io/zone, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
topologySpreadConstraints: []
# Leaves out `fsGroup: 10001`, for platforms that assign the group themselves, such as OpenShift.
dropFSGroup: false
# Set this if the first or only address of a pod is IPv6.
ipv6: false
# Set this to serve clients over both IPv4 and IPv6.
dualStack: false
# An upgrade then restarts no member, and each gets the changes when you delete its pod. Use it to repair a member that is down.
manualRestarts: false
networkPolicy:
  # Admits only the chart's own pods, and those in the lists below. Each is a `from` of a NetworkPolicy.
  enabled: false
  # To S3 and gRPC. The default is every pod in the namespace.
  clients: [{podSelector: {}}]
  # To the console, metrics and administration. Add Prometheus here.
  admins: []
  # To the port between nodes, for members that run elsewhere.
  peers: []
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
  # A job is stopped after 23 hours, including retries, so that the next one can start. 0 means no limit.
  activeDeadlineSeconds: 82800
  # Added to `rustfs-admin metadata snapshot create`, such as [--rate-mib, 50].
  options: []
  # An existing service account. Without one, the job has no token.
  serviceAccountName: ""
  # With a role, the job exchanges that account's token for keys, so the secret needs none.
  webIdentity:
    roleArn: ""
    audience: sts.amazonaws.com
  # Secrets to mount at /etc/rustfs-secrets/NAME, such as the target's CA.
  secretMounts: []
  # As in a pod's spec, such as a claim to write the backups to.
  volumes: []
  volumeMounts: []
podMonitor:
  # Needs the Prometheus Operator, and RUSTFS_ADMIN_METRICS_TOKEN in the secret rustfs.
  enabled: false
  # Those by which your Prometheus selects its monitors.
  labels: {}
readers:
  # Needs the secret rustfs-reader-token.
  enabled: false
  minReplicas: 2
  maxReplicas: 8
  # Enable this only if an adapter serves rustfs_metadata_gate_utilization: the autoscaler does not scale down without it.
  scaleOnGateUtilization: false
  resources:
    requests: {cpu: "1", memory: 1Gi, ephemeral-storage: 5Gi}
