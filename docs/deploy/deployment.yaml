# A node with its log in PostgreSQL, and the image of the Dockerfile. It has
# no persistent volume, so the new pod loads the data while the old one serves.
# Take the Services from statefulset.yaml.
#
# The app needs `authenticate`, or the node refuses to listen on 0.0.0.0. If
# it is public, or only a gateway with a login reaches it, add --public.
# For /metrics, add --admin 0.0.0.0:9090, and move the probes to that port.
#
# - Raise the app's `version` in every release. Otherwise the new pod stays a
#   standby, which is never ready, until you delete the old one.
# - After the take-over, the old container starts again and ends with
#   MK_VERSION_LOWER, until the rollout removes it.
# - The old pod forwards requests until every proxy knows the new one. Network
#   policies must let the pods connect to each other on any port.
# - If the new version does not fit the data, the old pod continues: run
#   `kubectl rollout undo`. To go back after a take-over, scale to 0 replicas,
#   and deploy the old image with --take-back-from VERSION in `args`.
# - `replicas: 2` adds a standby. Then set `maxUnavailable: 1`, and do not
#   wait for `kubectl rollout status`.
apiVersion: apps/v1
kind: Deployment
metadata: { name: bank }
spec:
  replicas: 1
  strategy: { rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  progressDeadlineSeconds: 7200
  selector: { matchLabels: { app: bank } }
  template:
    metadata: { labels: { app: bank } }
    spec:
      # At least preStop, --effect-grace (5 s) and 15 s together. A standby of
      # a new version does not take over from a process that was killed.
      terminationGracePeriodSeconds: 40
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: bank
          image: registry.example/bank:7
          args: [run, bank.ts, --name, bank, --log,
            "postgres://maceken@db1,db2,db3/app", --http, "0.0.0.0:8080",
            --awake-memory, 256MB, --take-over]
          env:
            - { name: NODE_OPTIONS, value: --max-old-space-size=1536 }
            - name: PGPASSWORD
              valueFrom: { secretKeyRef: { name: bank, key: password } }
          resources:
            limits: { memory: 3Gi }
            # Three times the size of the node's sorted files, and 1 GiB.
            requests: { ephemeral-storage: 10Gi }
          # The node has an hour to download and read its data. After that,
          # the next container continues the download.
          startupProbe:
            httpGet: { path: /livez, port: 8080 }
            periodSeconds: 5
            failureThreshold: 720
          # Slower than --max-turn-ms, so that the node ends by itself and
          # names a handler that hangs.
          livenessProbe:
            httpGet: { path: /livez, port: 8080 }
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: 8080 }
            periodSeconds: 1
          # Keeps serving until every proxy knows that the pod will stop.
          # Needs Kubernetes 1.30 or later.
          lifecycle: { preStop: { sleep: { seconds: 10 } } }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts: [{ name: files, mountPath: /tmp }]
      # The node's copy of its files outlasts a restart of the container.
      volumes: [{ name: files, emptyDir: {} }]
