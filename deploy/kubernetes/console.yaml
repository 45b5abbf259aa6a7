# The console: keeps nothing, so any number of replicas will do.
apiVersion: v1
kind: Service
metadata: {name: console, namespace: fivenines}
spec:
  selector: {app: console}
  ports: [{name: http, port: 8080, targetPort: http}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: console, namespace: fivenines}
spec:
  replicas: 2
  selector: {matchLabels: {app: console}}
  template:
    metadata:
      labels: {app: console}
    spec:
      securityContext: {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: console
          image: fivenines   # change: the image in your registry, with its tag
          imagePullPolicy: IfNotPresent
          args: [console, run, --config, /etc/fivenines/fivenines.yaml]
          envFrom: [{secretRef: {name: variables, optional: true}}]
          ports: [{name: http, containerPort: 8080}]
          startupProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          readinessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 5, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: http}, timeoutSeconds: 5, failureThreshold: 12}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: config, mountPath: /etc/fivenines}
            - {name: secrets, mountPath: /etc/fivenines/secrets}
            - {name: state, mountPath: /var/lib/fivenines}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, configMap: {name: fivenines}}
        - {name: secrets, secret: {secretName: fivenines, defaultMode: 0440, items: [{key: read_token, path: read_token}]}}
        - {name: state, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
