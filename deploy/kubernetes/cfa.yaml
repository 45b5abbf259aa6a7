# The alarm engine: one replica, whose volume outlives it; it goes on at its cursor.
apiVersion: v1
kind: Service
metadata: {name: cfa, namespace: fivenines}
spec:
  selector: {app: cfa}
  ports: [{name: http, port: 8082, targetPort: http}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: cfa, namespace: fivenines}
spec:
  serviceName: cfa
  replicas: 1
  selector: {matchLabels: {app: cfa}}
  template:
    metadata:
      labels: {app: cfa}
    spec:
      terminationGracePeriodSeconds: 30
      securityContext:
        {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: cfa
          image: fivenines   # change: the image in your registry, with its tag
          imagePullPolicy: IfNotPresent
          args: [cfa, run, --config, /etc/fivenines/fivenines.yaml]
          envFrom: [{secretRef: {name: variables, optional: true}}]
          ports: [{name: http, containerPort: 8082}]
          # A start may take an hour, because the first after an upgrade may convert stored data.
          startupProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          readinessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 2, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: http}, timeoutSeconds: 5, failureThreshold: 12}
          resources: {requests: {cpu: 500m, memory: 512Mi}, limits: {memory: 2Gi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: config, mountPath: /etc/fivenines}
            - {name: secrets, mountPath: /etc/fivenines/secrets}
            - {name: state, mountPath: /var/lib/fivenines}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: config, configMap: {name: fivenines}}
        - {name: secrets, secret: {secretName: fivenines, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 50Gi}}}
