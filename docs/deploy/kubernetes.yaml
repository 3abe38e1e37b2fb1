# Gives each pod a DNS name. Pods must resolve before they are ready, or they could not bootstrap.
apiVersion: v1
kind: Service
metadata: { name: raftfold-peers }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: raftfold }
  ports: [{ name: peer, port: 7001 }]
---
apiVersion: v1
kind: Service
metadata: { name: raftfold }
spec:
  selector: { app: raftfold }
  ports: [{ name: redis, port: 6379 }, { name: http, port: 8080 }]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: raftfold }
spec:
  serviceName: raftfold-peers
  replicas: 3
  # No pod becomes ready until a quorum runs.
  podManagementPolicy: Parallel
  # With Parallel, a RollingUpdate deletes a pod although another is not ready, and loses the quorum. Use rollout.sh.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: raftfold }
  template:
    metadata:
      labels: { app: raftfold }
    spec:
      # Kubernetes would otherwise inject RAFTFOLD_* variables of its own.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext: { runAsNonRoot: true, fsGroup: 1993, seccompProfile: { type: RuntimeDefault } }
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # Otherwise a tainted node, such as a control-plane node, counts as an empty place that no pod can take.
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: { app: raftfold }
      containers:
        - name: raftfold
          image: raftfold:0.18.0
          args: [serve]
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            # This name resolves to every pod, so scaling needs no change here.
            - { name: RAFTFOLD_DISCOVER, value: "raftfold-peers:7001" }
            - { name: RAFTFOLD_EXPECT, value: "3" }
            - { name: RAFTFOLD_LISTEN, value: "0.0.0.0:7001" }
            - { name: RAFTFOLD_RESP, value: "0.0.0.0:6379" }
            - { name: RAFTFOLD_HTTP, value: "0.0.0.0:8080" }
            - { name: RAFTFOLD_ADVERTISE, value: "$(POD_NAME).raftfold-peers:7001" }
            - { name: RAFTFOLD_DATA, value: /data }
            # Keep the budget at two thirds of the memory limit, because one large request can take a node beyond it.
            - { name: RAFTFOLD_MEMORY_MIB, value: "1024" }
            # Keep this equal to the budget. By default the heap gets half of the limit, which lowers request-max-memory.
            - { name: DENO_V8_FLAGS, value: "--max-heap-size=1024" }
            - { name: RAFTFOLD_TOKEN_FILE, value: /secrets/token }
            - { name: RAFTFOLD_TLS_CA, value: /secrets/ca.pem }
            - { name: RAFTFOLD_TLS_CERT, value: /secrets/cert.pem }
            - { name: RAFTFOLD_TLS_KEY, value: /secrets/key.pem }
            - { name: RAFTFOLD_READ_TOKEN_FILE, value: /secrets/read-token }
            - { name: RAFTFOLD_ADMIN_TOKEN_FILE, value: /secrets/admin-token }
            - { name: RAFTFOLD_CLIENT_TLS_CERT, value: /secrets/client-cert.pem }
            - { name: RAFTFOLD_CLIENT_TLS_KEY, value: /secrets/client-key.pem }
          ports:
            - { name: peer, containerPort: 7001 }
            - { name: redis, containerPort: 6379 }
            - { name: http, containerPort: 8080 }
          # The Redis port opens once the node has found its peers and opened its data.
          startupProbe: { tcpSocket: { port: 6379 }, periodSeconds: 2, failureThreshold: 900 }
          # Not /health, which fails without a quorum: a restart would not help then.
          livenessProbe:
            httpGet: { path: /live, port: 8080, scheme: HTTPS }
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe: { httpGet: { path: /ready, port: 8080, scheme: HTTPS }, periodSeconds: 2, timeoutSeconds: 3 }
          # New connections still arrive for a moment after a pod is deleted.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          resources:
            requests: { cpu: 500m, memory: 1536Mi }
            limits: { memory: 1536Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secrets, mountPath: /secrets, readOnly: true }
      volumes:
        - { name: secrets, secret: { secretName: raftfold } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: raftfold }
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: raftfold }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: raftfold-backups }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 50Gi } } }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: raftfold-backup }
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      # A job that never ends would make Forbid skip every later backup.
      activeDeadlineSeconds: 7200
      template:
        spec:
          restartPolicy: Never
          enableServiceLinks: false
          automountServiceAccountToken: false
          securityContext: { runAsNonRoot: true, fsGroup: 1993, seccompProfile: { type: RuntimeDefault } }
          containers:
            - name: backup
              image: raftfold:0.18.0
              args:
                - backup
                - /backups/$(POD_NAME).backup
                - --http
                - raftfold:8080
                - --tls-ca
                - /secrets/ca.pem
                - --token-file
                - /secrets/admin-token
              env:
                - name: POD_NAME
                  valueFrom:
                    fieldRef: { fieldPath: metadata.name }
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: secrets, mountPath: /secrets, readOnly: true }
          volumes:
            - { name: backups, persistentVolumeClaim: { claimName: raftfold-backups } }
            - name: secrets
              secret:
                secretName: raftfold
                items: [{ key: admin-token, path: admin-token }, { key: ca.pem, path: ca.pem }]
