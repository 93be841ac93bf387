{{- if dig "admin" "tls" "" .Values.config }}
{{- fail "config.admin.tls is not supported: the chart's probes, backups and readers use HTTP." }}
{{- end }}
{{- $nodes := list }}
{{- $ids := list }}
{{- range $index, $node := .Values.nodes }}
{{- $id := int64 $node.id }}
{{- if or (lt $id 1) (has $id $ids) }}{{ fail "Each entry of nodes needs its own id, from 1." }}{{ end }}
{{- $ids = append $ids $id }}
{{- $nodes = append $nodes (dict "id" $id "address" (printf "rustfs-%d.rustfs-nodes:7000" $index)) }}
{{- else }}{{ fail "nodes is empty." }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: rustfs
# A file for each pod. The id is not computed from the pod's name, because a pod that has lost its volume needs a new one.
data:
  {{- range $index, $node := .Values.nodes }}
  {{- $replication := dict "node_id" (int64 $node.id) "listen_address" ":7000" "nodes" $nodes | merge (pick $node "join") }}
  {{- $own := dict "metadata" (dict "engine_type" "replicated" "replication" $replication) }}
  rustfs-{{ $index }}.yaml: |
    {{- mergeOverwrite (deepCopy $.Values.config) $own | toYaml | nindent 4 }}
  {{- end }}
---
# For clients: the nodes that are ready.
apiVersion: v1
kind: Service
metadata:
  name: rustfs
spec:
  selector: {app.kubernetes.io/name: rustfs-metadata}
  ports:
    - {name: s3, port: 9000, targetPort: s3}
---
# A name for each node, for peers, operators and Prometheus.
apiVersion: v1
kind: Service
metadata:
  name: rustfs-nodes
spec:
  clusterIP: None
  # No node is ready before it has found the others.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: rustfs-metadata}
  ports:
    - {name: peers, port: 7000, targetPort: peers}
    - {name: admin, port: 9100, targetPort: admin}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rustfs
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: rustfs-metadata}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rustfs
spec:
  serviceName: rustfs-nodes
  replicas: {{ len .Values.nodes }}
  # The cluster begins when all nodes are up. Updates still go one by one.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {app.kubernetes.io/name: rustfs-metadata}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rustfs-metadata}
      {{- with .Values.config }}
      # Not of `nodes`: the other pods must keep running while one is replaced.
      annotations: {checksum/config: {{ toJson . | sha256sum | quote }}}
      {{- end }}
    spec:
      automountServiceAccountToken: false
      # They would be variables RUSTFS_…, like the server's own.
      enableServiceLinks: false
      # Longer than preStop and s3.limits.shutdown_timeout_seconds together.
      terminationGracePeriodSeconds: 60
      {{- if .Values.separateMachines }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: rustfs-metadata}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: server
          image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
          # The top of a volume belongs to root, and may have a lost+found.
          args: [--config, "/etc/rustfs-metadata/$(POD_NAME).yaml", --data, /data/node]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
          envFrom:
            - secretRef: {name: rustfs}
          ports:
            - {name: s3, containerPort: 9000}
            - {name: admin, containerPort: 9100}
            - {name: peers, containerPort: 7000}
          startupProbe:
            httpGet: {path: /health/live, port: admin}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /health/live, port: admin}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: admin}
            periodSeconds: 2
            timeoutSeconds: 2
          lifecycle:
            # The service sends new connections for a moment after a pod is told to stop.
            preStop:
              exec: {command: [sleep, "5"]}
          resources: {{ toJson .Values.resources }}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: configuration, mountPath: /etc/rustfs-metadata, readOnly: true}
            {{- range $index, $name := .Values.secretMounts }}
            - {name: secret-{{ $index }}, mountPath: /etc/rustfs-secrets/{{ $name }}, readOnly: true}
            {{- end }}
            {{- if .Values.config.openid }}
            - {name: kubernetes-ca, mountPath: /etc/kubernetes-ca, readOnly: true}
            {{- end }}
      volumes:
        {{- if .Values.config.openid }}
        - {name: kubernetes-ca, configMap: {name: kube-root-ca.crt}}
        {{- end }}
        {{- range $index, $name := .Values.secretMounts }}
        - {name: secret-{{ $index }}, secret: {secretName: {{ quote $name }}}}
        {{- end }}
        - name: configuration
          configMap: {name: rustfs}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: {{ .Values.storage.size }}}
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
