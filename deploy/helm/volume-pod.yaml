# A shell with the SQLite volume of the release "notifier", for restoring a backup. The server's
# image has no shell. See docs/operations/kubernetes.md.
apiVersion: v1
kind: Pod
metadata:
  name: notifier-volume
spec:
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 1
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: shell
      image: busybox:1.37
      command: [sleep, "86400"]
      workingDir: /var/lib/notifier
      securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
      volumeMounts:
        - {name: data, mountPath: /var/lib/notifier}
  volumes:
    - {name: data, persistentVolumeClaim: {claimName: data-notifier-0}}
