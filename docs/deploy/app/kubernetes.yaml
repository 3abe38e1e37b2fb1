# One name for all pods. It must list a pod before that pod is ready, or the pod could never join.
apiVersion: v1
kind: Service
metadata: { name: app-peers }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: app }
  ports: [{ name: peer, port: 7001 }]
---
apiVersion: v1
kind: Service
metadata: { name: app }
spec:
  selector: { app: app }
  ports: [{ name: http, port: 8000 }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: app }
spec:
  replicas: 3
  # An old pod stops only when its replacement is ready, and therefore votes.
  strategy: { type: RollingUpdate, rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } }
  # A release that crashes within this time replaces no pod.
  minReadySeconds: 30
  selector:
    matchLabels: { app: app }
  template:
    metadata:
      labels: { app: app }
    spec:
      # The sleep below, 5 s for the job to end, and up to 15 s for leaving.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      securityContext: { runAsNonRoot: true, runAsUser: 1993, fsGroup: 1993, seccompProfile: { type: RuntimeDefault } }
      # A worker that fails with two of the three pods takes the state with it.
      topologySpreadConstraints:
        - maxSkew: 1
          # While one of three workers is drained, its pod waits instead of sharing a worker.
          minDomains: 3
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          # Counts only the new pods, so that they are spread when the old ones are gone.
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels: { app: app }
      containers:
        - name: app
          image: app:1
          env:
            - { name: PEERS, value: app-peers }
            - { name: DATA_DIR, value: /data }
            - { name: SECRETS_DIR, value: /secrets }
            # Sizes the heap by the container's memory limit instead of the worker's.
            - { name: DENO_USE_CGROUPS, value: "1" }
          ports:
            - { name: peer, containerPort: 7001 }
            - { name: http, containerPort: 8000 }
            - { name: monitor, containerPort: 8080 }
          # Not /health, which fails without a quorum: a restart would not help then.
          # Both timeouts must exceed the longest block of the event loop, which is half of `electionMs`.
          livenessProbe: { httpGet: { path: /live, port: 8080 }, timeoutSeconds: 20, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /ready, port: 8080 }, periodSeconds: 2, timeoutSeconds: 20 }
          # Requests still arrive for a moment after a pod is deleted.
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
          resources:
            requests: { cpu: 250m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
      volumes:
        # Unlike the container's own files, it survives a restart of the container.
        - { name: data, emptyDir: {} }
        - { name: secrets, secret: { secretName: app } }
---
# Paces the draining of workers. It limits neither rollouts nor deletions.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: app }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: app }
