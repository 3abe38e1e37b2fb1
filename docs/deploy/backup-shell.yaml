# A pod in which `kubectl exec` can list, fetch and delete backups. Use the same image as in kubernetes.yaml.
apiVersion: v1
kind: Pod
metadata: { name: raftfold-backup-shell }
spec:
  restartPolicy: Never
  enableServiceLinks: false
  automountServiceAccountToken: false
  securityContext: { runAsNonRoot: true, fsGroup: 1993, seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: shell
      image: raftfold:0.18.0
      # It ends after two hours, because no backup job on another worker can mount the claim while it runs.
      command: [/tini, --, sleep, "7200"]
      workingDir: /backups
      securityContext:
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: { drop: [ALL] }
      volumeMounts: [{ name: backups, mountPath: /backups }]
  volumes:
    - { name: backups, persistentVolumeClaim: { claimName: raftfold-backups } }
