# docs/guide/kubernetes.md and docs/reference/kubernetes.md explain these values.

# The text of your fivenines.yaml. Required: use `--set-file config=FILE`, or write `config: |` and indent the text.
config: ""

# The text of the file that `customers: customers.csv` names in config. Use `--set-file customers=FILE`.
customers: ""

# One canary for each entry. It runs on a node whose topology.kubernetes.io/zone is its name, unless it has a nodeSelector.
#   - name: eu-west-1a
#   - {name: basement, nodeSelector: {rack: b2}}
zones: []

imagePullSecrets: []

# The address on which the console, the collector, the metrics and the probes listen. Use "::" if pods have IPv6 addresses.
listenHost: 0.0.0.0

centre:
  image:
    repository: fivenines
    tag: ""               # by default, the chart's appVersion
    pullPolicy: IfNotPresent
  env: []                 # as in a container
  envFrom: []
  secretFiles: []         # names of Secrets, whose keys become files in /etc/fivenines-secrets
  logVolume: {}           # access logs to mount at /var/log/access, such as {persistentVolumeClaim: {claimName: logs}}
  volume:
    size: 20Gi
    storageClass: ""      # by default, the cluster's
  # There is no CPU limit, because throttling would show as latency of your services.
  resources:
    requests: {cpu: 500m, memory: 512Mi}
    limits: {memory: 2Gi}
  serviceAccountName: ""  # an existing account, such as one with a cloud role for the backup's bucket; `discover` uses it too
  podAnnotations: {}
  nodeSelector: {}
  tolerations: []

# These apply to every zone's canary.
canary:
  image:
    repository: fivenines-canary
    tag: ""
    pullPolicy: IfNotPresent
  args: []                # options of `fivenines join`, such as [--allow-secret, "SHOP_*"]
  env: []
  envFrom: []
  secretFiles: []
  volume:
    size: 1Gi
    storageClass: ""      # it needs `volumeBindingMode: WaitForFirstConsumer`, to be created in the canary's zone
  resources:
    requests: {cpu: 100m, memory: 96Mi}
    limits: {memory: 512Mi}
  serviceAccountName: ""
  podAnnotations: {}
  tolerations: []

# The port for people, status pages and the pings of jobs.
console:
  private: true           # if false, whoever reaches the console may read it
  url: ""                 # what links start with; by default https:// and ingress.host, or the address of a port-forward
  service:
    type: ClusterIP
    annotations: {}

# The port for canaries.
gateway:
  url: ""                 # where canaries outside the cluster reach it
  service:
    type: ClusterIP
    annotations: {}

# The port to which other pods push access-log lines and clients' metrics. It has a Service once tokenSecret is set.
collector:
  tokenSecret: ""         # a Secret of yours with the key `token`, which the senders present
  service:
    type: ClusterIP
    annotations: {}

# An Ingress for the console.
ingress:
  enabled: false
  host: ""
  className: ""
  tlsSecret: ""
  annotations: {}

# Lets the Prometheus operator scrape the centre, with a token that can only read.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}

# Daily backups go to the bucket, or else to a volume of their own.
backup:
  enabled: true
  bucket: ""              # s3://BUCKET/PREFIX
  volume:
    size: 20Gi
    storageClass: ""

# While this is enabled, the centre is stopped, and a Job replaces its state with a backup.
restore:
  enabled: false
  from: ""                # a file in /var/backups/fivenines or an s3:// URL; by default, the newest backup

# Your own Secrets instead of generated ones. They are needed if `helm template` renders the chart, as under Argo CD.
existingSecrets:
  certificate: ""         # with the keys tls.crt and tls.key
  tokens: ""              # with a key for each zone
  metrics: ""             # with the key `token`; only for serviceMonitor

# This applies to every pod. On OpenShift, set runAsUser, runAsGroup and fsGroup to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  fsGroupChangePolicy: OnRootMismatch   # otherwise each start would open private files to the group
  seccompProfile: {type: RuntimeDefault}
  sysctls:
    - {name: net.ipv4.ping_group_range, value: "0 65535"}   # for ping checks; a rootless cluster refuses a wider range
