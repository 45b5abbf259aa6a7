# Replaces the stopped component's state with its newest backup (docs/reference/kubernetes.md).
# It lies outside deploy/kubernetes, because tools such as Flux apply everything below a folder.
apiVersion: batch/v1
kind: Job
metadata: {name: restore-collector, namespace: fivenines}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      securityContext:
        {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: restore
          image: fivenines   # change: the image in your registry, with its tag
          imagePullPolicy: IfNotPresent
          args: [restore, --force, "s3://BUCKET/collector/"]   # change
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
