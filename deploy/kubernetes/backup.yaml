# Daily backups of the two volumes that hold history. Nothing deletes old ones, so give the bucket a lifecycle rule.
# The alarm engine's comes first, so that a restored engine is not ahead of the restored collector.
apiVersion: batch/v1
kind: CronJob
metadata: {name: backup-cfa, namespace: fivenines}
spec:
  suspend: true   # change: false, once the bucket is named below
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          affinity:
            podAffinity:   # only pods on one node can share the volume
              requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cfa}}}
          securityContext:
            {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: backup
              image: fivenines   # change: the image in your registry, with its tag
              imagePullPolicy: IfNotPresent
              args: [backup, "s3://BUCKET/cfa/"]   # change
              workingDir: /etc/fivenines
              envFrom: [{secretRef: {name: variables, optional: true}}]
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              volumeMounts:
                - {name: config, mountPath: /etc/fivenines}
                - {name: secrets, mountPath: /etc/fivenines/secrets}
                - {name: state, mountPath: /var/lib/fivenines}
                - {name: tmp, mountPath: /tmp}
          volumes:
            - {name: config, configMap: {name: fivenines}}
            - {name: secrets, secret: {secretName: fivenines, defaultMode: 0440}}
            - {name: state, persistentVolumeClaim: {claimName: state-cfa-0}}
            - {name: tmp, emptyDir: {}}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: backup-collector, namespace: fivenines}
spec:
  suspend: true   # change: false, once the bucket is named below
  schedule: "10 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          affinity:
            podAffinity:   # only pods on one node can share the volume
              requiredDuringSchedulingIgnoredDuringExecution:
                - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: collector}}}
          securityContext:
            {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: backup
              image: fivenines   # change: the image in your registry, with its tag
              imagePullPolicy: IfNotPresent
              args: [backup, "s3://BUCKET/collector/"]   # change
              workingDir: /etc/fivenines
              envFrom: [{secretRef: {name: variables, optional: true}}]
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              volumeMounts:
                - {name: config, mountPath: /etc/fivenines}
                - {name: secrets, mountPath: /etc/fivenines/secrets}
                - {name: state, mountPath: /var/lib/fivenines}
                - {name: tmp, mountPath: /tmp}
          volumes:
            - {name: config, configMap: {name: fivenines}}
            - {name: secrets, secret: {secretName: fivenines, defaultMode: 0440}}
            - {name: state, persistentVolumeClaim: {claimName: state-collector-0}}
            - {name: tmp, emptyDir: {}}
