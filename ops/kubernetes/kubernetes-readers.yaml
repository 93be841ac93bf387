# Readers for the cluster of kubernetes.yaml: docs/reference/packages.md. script/package fills in the version.
apiVersion: v1
kind: ConfigMap
metadata:
  name: rustfs-readers
data:
  reader.yaml: |
    s3:
      limits:
        # The service sends new connections for a moment after a pod is told to stop.
        drain_seconds: 5
---
# For clients that mostly read. Readers accept writes too, and forward them.
apiVersion: v1
kind: Service
metadata:
  name: rustfs-readers
spec:
  selector: {app.kubernetes.io/name: rustfs-metadata-reader}
  ports:
    - {name: s3, port: 9000, targetPort: s3}
---
# For new readers: the members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: rustfs-join
spec:
  selector: {app.kubernetes.io/name: rustfs-metadata}
  ports:
    - {name: admin, port: 9100, targetPort: admin}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: rustfs-readers
spec:
  maxUnavailable: 1
  # A reader that cannot join must not block the draining of its machine.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app.kubernetes.io/name: rustfs-metadata-reader}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: rustfs-readers
spec:
  # The autoscaler owns `replicas`. A value here would reset it on every apply.
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  # A name of their own keeps readers out of the members' disruption budget and anti-affinity.
  selector:
    matchLabels: {app.kubernetes.io/name: rustfs-metadata-reader}
  template:
    metadata:
      labels: {app.kubernetes.io/name: rustfs-metadata-reader}
      # The emptyDir would otherwise keep the cluster autoscaler from removing the machine.
      annotations: {cluster-autoscaler.kubernetes.io/safe-to-evict: "true"}
    spec:
      automountServiceAccountToken: false
      # They would be variables RUSTFS_…, like the server's own.
      enableServiceLinks: false
      # Enough to drain, to finish the requests in flight and to leave the cluster.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        fsGroup: 10001
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: server
          image: localhost/rustfs-metadata:@VERSION@
          args:
            - --config=/etc/rustfs-metadata/reader.yaml
            - --data=/data/node
            - --join=http://rustfs-join:9100
            - --token-file=/etc/rustfs-join/token
            # With IPv6: [$(POD_IP)]:7000
            - --advertise-address=$(POD_IP):7000
          env:
            - name: POD_IP
              valueFrom:
                fieldRef: {fieldPath: status.podIP}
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
          resources:
            requests: {cpu: "1", memory: 1Gi, ephemeral-storage: 5Gi}
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: configuration, mountPath: /etc/rustfs-metadata, readOnly: true}
            - {name: token, mountPath: /etc/rustfs-join, readOnly: true}
      volumes:
        - name: data
          emptyDir: {}
        - name: configuration
          configMap: {name: rustfs-readers}
        - name: token
          secret: {secretName: rustfs-reader-token}
---
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: rustfs-readers
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: Deployment, name: rustfs-readers}
  minReplicas: 2
  maxReplicas: 8
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: Utilization, averageUtilization: 70}
    # Enable this only if an adapter serves the metric: the autoscaler does not scale down while a metric is missing.
    # - {type: Pods, pods: {metric: {name: rustfs_metadata_gate_utilization}, target: {type: AverageValue, averageValue: 500m}}}
  behavior:
    # The leader sends each new reader a snapshot.
    scaleUp:
      policies:
        - {type: Pods, value: 2, periodSeconds: 30}
    scaleDown:
      policies:
        - {type: Pods, value: 1, periodSeconds: 60}
