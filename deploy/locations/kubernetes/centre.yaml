# The centre. Its volume holds the results, the incidents, the locations and the certificate that their tokens pin.
apiVersion: v1
kind: Service   # for people, status pages and the pings of jobs
metadata: {name: centre-console}
spec:
  selector: {app: centre}
  ports: [{name: console, port: 8080, targetPort: console}]
---
apiVersion: v1
kind: Service   # for canaries outside the cluster, add `type: LoadBalancer`
metadata: {name: centre}
spec:
  selector: {app: centre}
  ports: [{name: canaries, port: 8443, targetPort: canaries}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: centre}
spec:
  serviceName: centre
  replicas: 1
  selector: {matchLabels: {app: centre}}
  template:
    metadata:
      labels: {app: centre}
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault},
         sysctls: [{name: net.ipv4.ping_group_range, value: "0 65535"}]}   # for ping checks
      containers:
        - name: centre
          image: fivenines
          args: [up, --auto-reload, --listen, "0.0.0.0:8443"]
          envFrom: [{secretRef: {name: centre-variables, optional: true}}]
          workingDir: /etc/fivenines
          ports: [{name: canaries, containerPort: 8443}, {name: console, containerPort: 8080}]
          # A start may take an hour, because the first after an upgrade may convert stored data.
          startupProbe: {httpGet: {path: /healthz, port: canaries, scheme: HTTPS}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          readinessProbe: {httpGet: {path: /healthz, port: canaries, scheme: HTTPS}, periodSeconds: 2, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: canaries, scheme: HTTPS}, timeoutSeconds: 5, failureThreshold: 12}
          resources: {requests: {cpu: 500m, memory: 512Mi}, limits: {memory: 2Gi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: config, mountPath: /etc/fivenines}   # no subPath: such a mount never gets a change
            - {name: secret-files, mountPath: /etc/fivenines-secrets, readOnly: true}
            - {name: state, mountPath: /var/lib/fivenines}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, configMap: {name: centre}}
        - {name: secret-files, secret: {secretName: centre-files, optional: true, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
