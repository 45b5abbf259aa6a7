# One canary in each zone, held there by the zone's label: three of these, so that no scheduler can put two into one zone.
# The volume keeps the spool: what no collector has taken yet. No CPU limit: a throttled canary would blame the store.
apiVersion: v1
kind: Service
metadata: {name: canary, namespace: fivenines}
spec:
  clusterIP: None
  selector: {app: canary}
  ports: [{name: admin, port: 8091, targetPort: admin}]
---
apiVersion: v1
kind: Service   # the name in canary.peers
metadata: {name: canary-az1, namespace: fivenines}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: canary, zone: az1}
  ports: [{name: admin, port: 8091, targetPort: admin}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: canary-az1, namespace: fivenines, labels: {app: canary}}
spec:
  serviceName: canary
  replicas: 1
  selector: {matchLabels: {app: canary, zone: az1}}
  template:
    metadata:
      labels: {app: canary, zone: az1}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: eu-west-1a}   # change
      terminationGracePeriodSeconds: 30
      securityContext:
        {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault},
         sysctls: [{name: net.ipv4.ping_group_range, value: "0 65535"}]}   # for ping checks
      containers:
        - name: canary
          image: fivenines   # change: the image in your registry, with its tag
          imagePullPolicy: IfNotPresent
          args: [canary, run, --zone, az1, --config, /etc/fivenines/fivenines.yaml]
          envFrom: [{secretRef: {name: variables, optional: true}}]
          ports: [{name: admin, containerPort: 8091}]
          startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          readinessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 2, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: admin}, timeoutSeconds: 5, failureThreshold: 12}
          resources: {requests: {cpu: 500m, memory: 256Mi}, limits: {memory: 512Mi}}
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
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service   # the name in canary.peers
metadata: {name: canary-az2, namespace: fivenines}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: canary, zone: az2}
  ports: [{name: admin, port: 8091, targetPort: admin}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: canary-az2, namespace: fivenines, labels: {app: canary}}
spec:
  serviceName: canary
  replicas: 1
  selector: {matchLabels: {app: canary, zone: az2}}
  template:
    metadata:
      labels: {app: canary, zone: az2}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: eu-west-1b}   # change
      terminationGracePeriodSeconds: 30
      securityContext:
        {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault},
         sysctls: [{name: net.ipv4.ping_group_range, value: "0 65535"}]}   # for ping checks
      containers:
        - name: canary
          image: fivenines   # change: the image in your registry, with its tag
          imagePullPolicy: IfNotPresent
          args: [canary, run, --zone, az2, --config, /etc/fivenines/fivenines.yaml]
          envFrom: [{secretRef: {name: variables, optional: true}}]
          ports: [{name: admin, containerPort: 8091}]
          startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          readinessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 2, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: admin}, timeoutSeconds: 5, failureThreshold: 12}
          resources: {requests: {cpu: 500m, memory: 256Mi}, limits: {memory: 512Mi}}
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
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service   # the name in canary.peers
metadata: {name: canary-az3, namespace: fivenines}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: canary, zone: az3}
  ports: [{name: admin, port: 8091, targetPort: admin}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: canary-az3, namespace: fivenines, labels: {app: canary}}
spec:
  serviceName: canary
  replicas: 1
  selector: {matchLabels: {app: canary, zone: az3}}
  template:
    metadata:
      labels: {app: canary, zone: az3}
    spec:
      nodeSelector: {topology.kubernetes.io/zone: eu-west-1c}   # change
      terminationGracePeriodSeconds: 30
      securityContext:
        {runAsUser: 10001, runAsNonRoot: true, fsGroup: 10001, fsGroupChangePolicy: OnRootMismatch, seccompProfile: {type: RuntimeDefault},
         sysctls: [{name: net.ipv4.ping_group_range, value: "0 65535"}]}   # for ping checks
      containers:
        - name: canary
          image: fivenines   # change: the image in your registry, with its tag
          imagePullPolicy: IfNotPresent
          args: [canary, run, --zone, az3, --config, /etc/fivenines/fivenines.yaml]
          envFrom: [{secretRef: {name: variables, optional: true}}]
          ports: [{name: admin, containerPort: 8091}]
          startupProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 720}
          readinessProbe: {httpGet: {path: /healthz, port: admin}, periodSeconds: 2, timeoutSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: admin}, timeoutSeconds: 5, failureThreshold: 12}
          resources: {requests: {cpu: 500m, memory: 256Mi}, limits: {memory: 512Mi}}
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
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
