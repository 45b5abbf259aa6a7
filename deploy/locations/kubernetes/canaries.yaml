# One joined canary for each zone. Each waits for its Secret, then dials the centre.
# Its only port is for the kubelet's probes, which a NetworkPolicy does not block.
# The volume keeps its checks and unsent results; its storage class needs `volumeBindingMode: WaitForFirstConsumer`.
# There is no CPU limit, because throttling would show as latency of your services.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: canaries-accept-nothing}
spec:
  podSelector: {matchLabels: {app: joined-canary}}
  policyTypes: [Ingress]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: az1}
spec:
  serviceName: az1
  replicas: 1
  selector: {matchLabels: {app: joined-canary, location: az1}}
  template:
    metadata:
      labels: {app: joined-canary, location: az1}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: eu-west-1a}   # change
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault},
         sysctls: [{name: net.ipv4.ping_group_range, value: "0 65535"}]}   # for ping checks
      containers:
        - name: canary
          image: fivenines
          args: [join]
          envFrom: [{secretRef: {name: canary-variables, optional: true}}]
          env:
            - {name: FIVENINES_URL, value: "https://centre:8443"}
            - {name: FIVENINES_TOKEN_FILE, value: /etc/fivenines/token}
            - {name: FIVENINES_HEALTH_PORT, value: "8091"}
          ports: [{name: health, containerPort: 8091}]
          startupProbe: {httpGet: {path: /healthz, port: health}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          readinessProbe: {httpGet: {path: /healthz, port: health}, periodSeconds: 5, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: health}, timeoutSeconds: 5, failureThreshold: 6}
          resources: {requests: {cpu: 100m, memory: 96Mi}, limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: token, mountPath: /etc/fivenines, readOnly: true}
            - {name: secret-files, mountPath: /etc/fivenines-secrets, readOnly: true}
            - {name: state, mountPath: /var/lib/fivenines}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: token, secret: {secretName: token-az1, defaultMode: 0440}}
        - {name: secret-files, secret: {secretName: canary-files, optional: true, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: az2}
spec:
  serviceName: az2
  replicas: 1
  selector: {matchLabels: {app: joined-canary, location: az2}}
  template:
    metadata:
      labels: {app: joined-canary, location: az2}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: eu-west-1b}   # change
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault},
         sysctls: [{name: net.ipv4.ping_group_range, value: "0 65535"}]}   # for ping checks
      containers:
        - name: canary
          image: fivenines
          args: [join]
          envFrom: [{secretRef: {name: canary-variables, optional: true}}]
          env:
            - {name: FIVENINES_URL, value: "https://centre:8443"}
            - {name: FIVENINES_TOKEN_FILE, value: /etc/fivenines/token}
            - {name: FIVENINES_HEALTH_PORT, value: "8091"}
          ports: [{name: health, containerPort: 8091}]
          startupProbe: {httpGet: {path: /healthz, port: health}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          readinessProbe: {httpGet: {path: /healthz, port: health}, periodSeconds: 5, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: health}, timeoutSeconds: 5, failureThreshold: 6}
          resources: {requests: {cpu: 100m, memory: 96Mi}, limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: token, mountPath: /etc/fivenines, readOnly: true}
            - {name: secret-files, mountPath: /etc/fivenines-secrets, readOnly: true}
            - {name: state, mountPath: /var/lib/fivenines}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: token, secret: {secretName: token-az2, defaultMode: 0440}}
        - {name: secret-files, secret: {secretName: canary-files, optional: true, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: az3}
spec:
  serviceName: az3
  replicas: 1
  selector: {matchLabels: {app: joined-canary, location: az3}}
  template:
    metadata:
      labels: {app: joined-canary, location: az3}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: eu-west-1c}   # change
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault},
         sysctls: [{name: net.ipv4.ping_group_range, value: "0 65535"}]}   # for ping checks
      containers:
        - name: canary
          image: fivenines
          args: [join]
          envFrom: [{secretRef: {name: canary-variables, optional: true}}]
          env:
            - {name: FIVENINES_URL, value: "https://centre:8443"}
            - {name: FIVENINES_TOKEN_FILE, value: /etc/fivenines/token}
            - {name: FIVENINES_HEALTH_PORT, value: "8091"}
          ports: [{name: health, containerPort: 8091}]
          startupProbe: {httpGet: {path: /healthz, port: health}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          readinessProbe: {httpGet: {path: /healthz, port: health}, periodSeconds: 5, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: health}, timeoutSeconds: 5, failureThreshold: 6}
          resources: {requests: {cpu: 100m, memory: 96Mi}, limits: {memory: 512Mi}}
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: token, mountPath: /etc/fivenines, readOnly: true}
            - {name: secret-files, mountPath: /etc/fivenines-secrets, readOnly: true}
            - {name: state, mountPath: /var/lib/fivenines}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: token, secret: {secretName: token-az3, defaultMode: 0440}}
        - {name: secret-files, secret: {secretName: canary-files, optional: true, defaultMode: 0440}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata: {name: state}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
