# One StatefulSet for each node, with the image of the Dockerfile. A volume
# belongs to one pod at a time, so an update has a gap.
#
# The app needs `authenticate`, or the node refuses to listen on 0.0.0.0. If
# it is public, or only a gateway with a login reaches it, add --public.
# For /metrics, add --admin 0.0.0.0:9090, and move the probes to that port.
#
# - To deploy: kubectl set image statefulset/bank bank=registry.example/bank:2
# - If the new version does not start: kubectl rollout undo statefulset/bank
# - To go back from a version that has run, deploy the old image with
#   --take-back-from VERSION in `args`.
# - Kubernetes does not replace the pod of an unreachable machine. Make sure
#   that the machine is off, and then delete the pod with --force.
# - --spare in `args` shortens a crash, and needs twice the memory limit.
#
# A Deployment with a volume needs `strategy: { type: Recreate }`. Otherwise
# it starts the new pod first, which is refused, and the update never
# finishes.
apiVersion: v1
kind: Service
metadata: { name: bank }
spec:
  clusterIP: None
  # Peers still reach a node that refuses HTTP requests.
  publishNotReadyAddresses: true
  selector: { app: bank }
  ports: [{ name: peers, port: 7101 }]
---
apiVersion: v1
kind: Service
metadata: { name: bank-http }
spec:
  selector: { app: bank }
  ports: [{ name: http, port: 8080 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: bank }
spec:
  serviceName: bank
  # Never more: only one pod can have the node.
  replicas: 1
  # With the default policy, a pod that never became ready is not replaced,
  # even after `rollout undo`.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: bank } }
  template:
    metadata: { labels: { app: bank } }
    spec:
      # At least preStop, --effect-grace (5 s) and 15 s together.
      terminationGracePeriodSeconds: 30
      # Instead of Docker's --init.
      shareProcessNamespace: true
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: bank
          image: registry.example/bank:1
          args: [run, bank.ts, --name, bank, --data, /data/bank, --listen,
            "0.0.0.0:7101", --peer, "auction=auction:7101", --http,
            "0.0.0.0:8080", --awake-memory, 256MB]
          env: [{ name: NODE_OPTIONS, value: --max-old-space-size=1536 }]
          resources: { limits: { memory: 2304Mi } }
          # The node has ten minutes to read its data.
          startupProbe:
            httpGet: { path: /livez, port: 8080 }
            periodSeconds: 5
            failureThreshold: 120
          # Slower than --max-turn-ms, so that the node ends by itself and
          # names a handler that hangs.
          livenessProbe:
            httpGet: { path: /livez, port: 8080 }
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe: { httpGet: { path: /readyz, port: 8080 } }
          # Keeps serving until every proxy knows that the pod will stop.
          # Needs Kubernetes 1.30 or later.
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts: [{ name: data, mountPath: /data }]
  # Not ReadWriteOnce, which allows any number of pods on one machine.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOncePod]
        resources: { requests: { storage: 10Gi } }
