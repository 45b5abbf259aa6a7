# A file of your own can be this short (`fivenines watch URL` writes one):
#
#   services:
#     shop:
#       url: https://shop.example/health
#       objective: 99.99 %
#   notify: webhook:https://hooks.example/pages
#   report: {every: monday 08:00, to: ./reports}
#
# This file names no services, so `fivenines up` runs the demo with it.
#
# Below is every setting with its default. In your own file, keep only what you change.
# `fivenines up` fills in addresses, keys and folders that are null or empty here.
# `fivenines config check` validates a file. The JSON Schema for editors is docs/fivenines.schema.json.

# More files to read, such as services.d/*.yaml. Any value may hold a variable: ${NAME} or ${NAME:-default}.
include: []
# Where `fivenines up` keeps data, logs, certificates and secrets.
state_dir: .fivenines
# Further host names under which components may be read without a token (docs/reference/security.md), e.g. [mon.example.org].
allowed_hosts: []
# The IANA time zone in which times are shown, and in which reports, fire drills and maintenance are scheduled.
time_zone: UTC

# Settings for all services (docs/guide/services.md). A service may set each of them for itself.
defaults:
  objective: null                   # e.g. 99.9 %; null: cfa.objectives.default
  from: null                        # the location, or list of locations, to probe from; null: all
  every: null                       # interval between probes of a check; null: canary.cadence_seconds
  within: null                      # timeout of a check; null: canary.deadline_seconds
  ca_file: null                     # verifies https:// and tls:// checks; null: the system's CAs
  verify: true                      # false: accept any certificate
  min_days: null                    # a certificate with fewer days left opens a ticket; null: 14
  follow: null                      # follow redirects: true, or their maximum number; null: a redirect fails
  ip: null                          # 4, 6, prefer-4 or prefer-6; null: both
  proxy: null                       # e.g. http://proxy.example:3128 or socks5://10.0.0.2:1080
  proxy_password_file: null         # the password of the proxy's user
  excerpt: true                     # whether a failure carries the start of the response and a few headers
  page_after: null                  # how long checks must fail before they page; null: follows from the objective
  quorum: null                      # how many locations must see a check fail; null: most of them
  remind: null                      # time between repeats of an unacknowledged page, or off; null: 1h
  runbook: null                     # URL of the instructions that pages link to
  owner: null                       # the team or person responsible
  window: null                      # the time that error budgets cover: 7d to 90d, month or quarter; null is 30d
  team: null                        # the key under `teams` of the team that is notified
# The services to monitor: name → URLs, or checks with an objective (docs/guide/services.md).
services: {}
# Team → its title, notify, escalate and tickets (docs/guide/teams.md).
teams: {}
# Where to send pages and tickets, e.g. {mail: ops@example.org}. Shorthand for cfa.destinations.
notify: []
# A scheduled report, or a list of them (docs/guide/report.md), e.g. {every: monday 08:00, to: [boss@example.org, ./reports]}.
report: null
# A status page for each customer (docs/guide/status-page.md), e.g. {acme-7f3k: {title: Status for Acme, services: [api/acme]}}.
status_pages: {}
# The address at which customers reach the status pages. With a mail server, it lets them subscribe.
status_url: null
# The main status page's own address, if a proxy publishes it without /status.
status_page_url: null
# Contracts (docs/reference/customers.md), e.g. {standard: {target: 99.9 %, credits: {99.9 %: 10 %, 99 %: 25 %}}}.
# Each may define downtime in its own way (docs/reference/contracts.md), with interval, down_at, min_requests, min_outage,
# uptime_from, hours, holidays, time_zone and max_maintenance, and may limit its credits with max_credit.
slas: {}
# A CSV file, or customers by name, e.g. {acme: {sla: standard, services: [api/acme], to: it@acme.example}}.
customers: {}
# Your company, as it appears on customers' reports.
supplier:
  name: ""
  logo_file: null                   # a PNG, JPEG, WebP or SVG file of up to 1 MB
  contact: ""                       # the address for questions, which is also the Reply-To of the mails
  note: ""                          # a paragraph of your own, e.g. on how to claim a credit
# Mail to customers and subscribers. With an account of its own, it cannot use up the quota that pages need.
customer_mail:
  server: null                      # HOST or HOST:PORT; null: that of the first mail destination
  from: null                        # null: username if that is an address, or else that destination's sender
  username: null
  password_file: null
  password: null                    # as ${NAME}, instead of password_file
  oauth2: null                      # client credentials instead of a password (docs/guide/delivery.md)
  security: null                    # starttls, tls or plain; null: follows from the server
  ca_file: null                     # null: the system's CAs
  rate: null                        # the most mails to send, e.g. 14/s, 30/min or 2000/day
# Scheduled backups (docs/reference/backup.md), e.g. {to: /var/backups/fivenines, every: 24h, keep: 14}.
backup: null
# Services from Kubernetes (docs/guide/kubernetes-discovery.md), e.g. {kubernetes: {domains: [example.org]}}.
discover: null

# The bundled demo store: its zones, routers, storage nodes, DNS names and tables.
cluster:
  region: local
  # The regions of tables with `global: eventual` or `global: strong`. `region` is one of them, by default the first.
  regions: []
  # With three regions, the one that votes but serves no global table.
  witness: null
  zones: [az1, az2, az3]
  routers_per_zone: 2
  nodes_per_zone: 3
  # many: addresses 127.0.<zone>.<n> (Linux); single: 127.0.0.1 with different ports (macOS); auto: detect.
  loopback: auto
  endpoints: [standard, fips, dualstack, account]
  account: "000000000001"
  domain: fivenines.test
  # Plain HTTP port of the first endpoint; the others use the following ports.
  http_port: 8000
  # HTTPS port shared by all endpoints, which are distinguished by SNI.
  https_port: 8443
  # Port for traffic between zones.
  transport_port: 7000
  # Port of each zone process's /ready, /state and /faults.
  admin_port: 7001
  # Port for traffic between regions.
  gateway_port: 7002
  # Port of each storage node's /metrics.
  metrics_port: 9100
  # Port of the name server (UDP and TCP, on 127.0.0.1).
  dns_port: 10053
  dns_admin_port: 10054
  data_dir: .fivenines/cluster
  certificates_dir: .fivenines/certificates
  admin_token_file: null
  # File with the shared secret for traffic between zones.
  transport_token_file: null
  tables:
    - {name: "canary", partitions: 9, sort_key: true, write_units_per_partition: 1000.0, read_units_per_partition: 3000.0}
    - {name: "orders", partitions: 3, sort_key: true, write_units_per_partition: 100.0, read_units_per_partition: 300.0}
    - {name: "sessions", partitions: 3, sort_key: true, write_units_per_partition: 100.0, read_units_per_partition: 300.0}
  # Number of partitions of a table created with CreateTable.
  default_partitions: 3
  credentials: []
  signatures: verify
  # constant: routers query MemDS even on a cache hit; bimodal: only on a miss.
  metadata_cache: constant
  admission:
    # false: only partitions and storage nodes throttle.
    table_limits: true
    # How long a provisioned table can save up unused capacity.
    burst_seconds: 300.0
    # Time after a traffic peak until an on-demand table may use twice that peak.
    peak_after_seconds: 1800.0
    # Capacity units per second of one storage node. Above this, partitions get only their allocation.
    node_read_units: 30000.0
    node_write_units: 10000.0
  timing:
    heartbeat_seconds: 0.5
    # Missed heartbeats after which a follower checks with its peers.
    missed_heartbeats: 3
    # Length of the leader's lease, counted from when the renewal was sent.
    lease_seconds: 3.0
    # Allowance for clock drift: the leader stops this much earlier, and a successor waits this much longer.
    drift_bound_seconds: 0.1
    # Total time that a router waits for the storage nodes.
    request_timeout_seconds: 1.5
  healing:
    # A member that is unresponsive for this long is replaced by a log replica; at least timing.lease_seconds.
    dead_after_seconds: 3.0
    # A storage replica that is missing for this long is rebuilt, on another node or the same one.
    rebuild_after_seconds: 5.0
    # How long to wait for a zone with no live node before another zone takes over its log replicas.
    zone_after_seconds: 600.0
  # Where committed log entries are kept for restores: docs/dynamodb/archive.md.
  archive:
    # directory, s3, or off: nothing is archived, no point-in-time restore.
    store: directory
    # The archive folder; null: 'archive' next to data_dir.
    directory: null
    bucket: null
    # Prefix of the object names in the bucket.
    prefix: ""
    # URL of an S3-compatible store; null: Amazon S3.
    endpoint_url: null
    region: null
    # File in the format of ~/.aws/credentials; null: the standard AWS credential lookup.
    credentials_file: null
    # Maximum time that an entry waits to be archived together with others.
    seal_seconds: 10.0
    # A segment is sealed when it reaches this size or this number of entries.
    seal_bytes: 4194304
    seal_entries: 5000
    # Number of segments between snapshots of the rows.
    snapshot_segments: 100
    # How far back a restore is possible; null: no limit.
    retention_days: 35.0
    # Maximum size of a node's unarchived log; writes are rejected at 95 %. Keep it well below the disk size.
    wal_budget_bytes: 268435456
  # Background checks that compare a group's replicas and archive row by row, and verify each node's database pages.
  scrub:
    # Interval between scrubs of a group.
    every_seconds: 60.0
    # Every Nth scrub also compares with the archive, which it reads from the last snapshot onwards.
    reference_every: 10
    # Interval between checks of all pages in a node's item table.
    pages_every_seconds: 300.0
  # When a partition is split in two (docs/dynamodb/partitions.md).
  splits:
    # false: start no new splits.
    enabled: true
    # A partition that is throttled for this long is split, if splitting would help.
    hot_seconds: 20.0
    # A partition larger than this is split.
    partition_bytes: 33554432
    # A table with this many partitions is not split further.
    max_partitions: 64

# Where canaries run, what they probe, how often, and where they report.
canary:
  # Begins the sort keys of the canaries' items, so that regions can share a global table.
  region: local
  zones: [az1, az2, az3]
  hosts_per_zone: 2
  endpoints: []
  # IP or IP:port of the DNS server to use; null: the system resolver.
  resolver: null
  # Domain → IP or IP:port of the DNS server to use for that domain and its subdomains.
  domain_resolvers: {}
  # Certificate authority for the endpoints; null: the system's trust store.
  ca_file: null
  table: canary
  # How many partitions to look for when choosing keys.
  partitions: 9
  path_hops: []
  # Operations to probe. Add `transaction` to probe transactions too.
  operations: [write, strong_read, eventual_read, query, batch, control]
  connections: [fresh, pooled]
  # Interval at which a host probes each cell (endpoint × operation × connection).
  cadence_seconds: 2.0
  # Intervals for individual operations, overriding cadence_seconds.
  operation_cadence_seconds: {"query": 20.0, "transaction": 20.0, "batch": 20.0, "control": 30.0}
  # Minimum interval for cells with fresh connections; `fivenines up` sets 6 for the bundled store.
  fresh_cadence_seconds: null
  # Timeout of each attempt.
  deadline_seconds: 2.0
  # An eventually consistent read that lags by more than this fails with stale_read.
  eventual_age_seconds: 60.0
  # Open a ticket when another region's heartbeat in a global table is overdue by this much.
  freshness_seconds: 60.0
  # Maximum rate at which a host repeats its own failed probes; 0: disabled.
  extra_probes_per_second: 1.0
  # Maximum rate of immediate probes to confirm a failure seen in another zone; 0: disabled.
  confirm_probes_per_minute: 60
  # Maximum rate of follow-up probes of targets that failed recently in any zone; 0: disabled.
  close_probes_per_second: 4.0
  # One stream of calls per zone that behaves like a default SDK client, with retries and backoff.
  sdk:
    # Interval between calls, which rotate through the endpoints and operations; 0: disabled.
    cadence_seconds: 5.0
    retry_mode: standard
    # null: DynamoDB's default for the mode, 4 for standard and 10 for legacy.
    max_attempts: null
  # HTTP, TCP, TLS, DNS and Python checks (docs/reference/canary.md).
  checks: []
  access_key_id: fivenines
  secret_access_key_file: null
  signing_region: local
  collectors: ["http://127.0.0.1:8081"]
  collector_token_file: null
  # TLS settings for collectors with https URLs.
  collector_tls:
    # Certificate authority for the collectors; null: the system's trust store.
    ca_file: null
    # The canary's client certificate, if collectors require one.
    certificate_file: null
    # The certificate's key.
    key_file: null
  # Send results to a NATS stream instead of directly to collectors (docs/reference/collectors.md).
  jetstream: null
  # Buffer for results that no collector has accepted yet.
  spool:
    # Each host gets a subfolder here; null: buffer in memory only.
    dir: .fivenines/canary
    # Disk limit per host. The oldest results are dropped first, and the loss is counted.
    max_bytes: 67108864
    # true: survive a power failure as well as a kill, at the cost of one fsync per batch.
    fsync: false
    # If a batch's collector stays unreachable for this long, the batch is reported to another one as unobserved.
    doubt_seconds: 900.0
  admin_host: 127.0.0.1
  # Zone → port of /ready, /metrics, /echo and /faults. An unlisted zone gets the next unassigned port from 8091.
  admin_ports: {"az1": 8091, "az2": 8092, "az3": 8093}
  # Zone → HOST or HOST:PORT at which other zones reach its canary. An unlisted zone uses admin_host.
  peers: {}
  admin_token_file: null
  # File with the token for /metrics; null: everyone who can connect may read.
  read_token_file: null

# The collector receives probe results, scrapes servers' metrics and keeps the ledger.
collector:
  # Address to listen on.
  host: 127.0.0.1
  # TCP port to listen on.
  port: 8081
  # Folder of the ledger.
  data_dir: .fivenines/collector
  # File with the bearer token for writing and reading. null: only programs on this machine may write.
  token_file: null
  # File with a second token, for reading only; needs token_file.
  read_token_file: null
  # TLS certificate with its chain, and its key; null: plain HTTP.
  tls_certificate_file: null
  tls_key_file: null
  # Clients must present a certificate from this authority (mTLS); needs tls_certificate_file.
  client_ca_file: null
  # Servers' /metrics pages to scrape; `fivenines up` fills this in for the bundled store.
  scrape: []
  # Request counters of your own services; derived from `services` (docs/reference/servers.md).
  service_counters: []
  # Access logs of your own services; derived from `services` (docs/guide/logs.md).
  logs: []
  # This collector's share of a scrape list that several collectors use, e.g. {of: 2, mine: 0}; null: all of it.
  scrape_share: null
  scrape_interval_seconds: 2.0
  scrape_timeout_seconds: 1.0
  # How long the alarm engine can be offline and still catch up on every entry.
  feed_retention_seconds: 21600.0
  # A five-minute interval stays open for this long after it ends; later data creates a new version.
  seal_after_seconds: 600.0
  # Readings older than this are rejected (a canary's spool covers less time).
  late_seconds: 604800.0
  # How long the details of failed attempts are kept; their counts are kept longer.
  failure_retention_seconds: 2592000.0
  # The space for these details; beyond it, repeats of the same failure are thinned out.
  failure_bytes_max: 24000000
  # Receive batches from a NATS stream as well as over HTTP (docs/reference/collectors.md).
  jetstream: null
  # How long counts, unobserved probes and health reports are kept.
  interval_retention_seconds: 34560000.0
  # Export of sealed hours to Parquet files, for reports and external tools.
  history:
    # false: keep everything in the ledger's database file.
    enabled: true
    # s3://BUCKET/PREFIX, file:///PATH or a path; null: the folder 'history' in data_dir.
    url: null
    # For s3: the URL of an S3-compatible store (null: Amazon S3), and the bucket's region.
    endpoint_url: null
    region: null
    # How long a sealed hour also stays in the ledger's database file; at least late_seconds.
    local_seconds: 691200.0
  # Maximum number of bulk counter series (POST /v1/counters); further series are rejected.
  counters_series_max: 4000000
  # Size of the bulk counter log that is kept for readers of its feed.
  counters_feed_bytes: 1073741824
  # Results reported by customers' programs, and their limits (docs/dynamodb/sdk-metrics.md).
  customers:
    # Known customers (name, ids, table, zone). Others are named after the identity that they report.
    known: []
    # Whether to accept customers that are not in `known`.
    others: true
    # Further customers are counted together as 'other'.
    customers_max: 200
    # Per customer. Further tables are counted together as 'other'.
    tables_max: 200
    # SDK events contain access keys in clear text, so keep this on loopback.
    csm_host: 127.0.0.1
    # UDP port for SDK client-side monitoring; 0: off. SDKs send to 31000, where the demo listens.
    csm_port: null
    csm_buffer_bytes: 8388608
    # Events of other services are ignored, and counted.
    csm_services: [DynamoDB]
    # Host or host:port that clients connect to → endpoint name.
    endpoints: {}
    # Service → the hosts at which its clients call it; derived from `services` (docs/guide/traffic.md).
    service_hosts: {}
    # How the OpenTelemetry metrics of each service are counted; derived from `services` too.
    pushed: []
    # Service → its latency limit, to warn of pushed histograms that cannot show it; derived from `services` too.
    slow_ms: {}
    # Prometheus counters accepted through remote write, and the meaning of their labels.
    counters:
      - {metric: fivenines_customer_attempts_total, level: attempt}
      - {metric: fivenines_customer_calls_total, level: call}
    # External labels that distinguish the Prometheus servers of an HA pair, so that duplicates count once.
    replica_labels: [__replica__, prometheus_replica]
    # Maximum number of metric streams tracked (OTLP and remote write).
    streams_max: 20000
  # Maximum rate of requests to canaries in other zones to confirm an endpoint's failure; 0: disabled.
  confirm_asks_per_minute: 12
  # Maximum number of open connections. At the limit, an idle connection is closed to make room.
  connections_max: 256
  # Timeout for reading a request's headers, and for reading its body.
  request_seconds: 10.0
  # Expose the merged results on /metrics to clients with read access.
  expose_merged: true
  # Prometheus remote write 1.0 receivers to push the merged results to (docs/reference/prometheus.md).
  remote_write: []

# The TLS port that canaries in other locations dial (docs/reference/locations.md).
gateway:
  # PORT or HOST:PORT; null: no port. `fivenines up --listen` overrides it.
  listen: null
  # The address at which canaries reach it; null: the listening address, or this machine's host name.
  url: null
  # Folder for the list of locations and the generated certificate; null: `gateway` in state_dir.
  data_dir: null
  # A folder with a token file for each declared location (docs/reference/locations.md).
  tokens_dir: null
  # Your own certificate and key; null: generated.
  certificate_file: null
  key_file: null
  # False behind a proxy that terminates TLS.
  tls: true
  # The collector's URL; null: the address in the `collector` section.
  collector: null
  # In a pair, the URL of the other machine's gateway.
  peer: null
  connections_max: 1024

# The alarm engine: objectives, the acceptable rate of false pages, and where pages go.
cfa:
  # The name of the region in incidents and reports.
  region: local
  # Derived from the top-level `time_zone`.
  time_zone: UTC
  # Canary endpoint → the endpoint whose host it probes; its attempts count for both.
  endpoint_via: {}
  host: 127.0.0.1
  port: 8082
  collector: "http://127.0.0.1:8081"
  collector_token_file: null
  # URLs of the collectors whose feeds are evaluated; empty: collector and more_ledgers.
  feeds: []
  # TLS for collectors with https URLs: their certificate authority, and a client certificate if they require one.
  collector_tls: {ca_file: null, certificate_file: null, key_file: null}
  # URLs of additional collectors, with the same token. Their results are evaluated and reported with those of collector.
  more_ledgers: []
  data_dir: .fivenines/cfa
  objectives:
    # 99.99 % for regional tables, 0.99999 for global ones.
    default: 0.9999
    tables: {}
    # Latency objectives: table or service → limit and ratio of successful responses, e.g. {shop: {limit_ms: 500, objective: 0.99}}.
    slow: {}
    # OpenSLO v1 files with objectives (docs/reference/slo.md); values in this file take precedence.
    openslo: []
  # dynamodb: reports also show uptime and service credits as DynamoDB's SLA defines them (docs/dynamodb/sla.md); null: measured availability only.
  sla: null
  # Acceptable false pages per year from all statistical tests together; it determines their thresholds (docs/reference/slo.md).
  false_pages_per_year: 1.0
  # Set to true if a service that meets its objective still has bursts of failures that all canary hosts see.
  shared_bursts: false
  # Burn-rate rules in addition to the detector: none, builtin, or your own file modelled on cfa/config/burn_rates.yaml.
  burn_rate_rules: none
  # URL of the collector whose per-table counters are evaluated; null: disabled (docs/dynamodb/tables.md).
  counters_feed: null
  # Regular expression searched in each table's name; its first capture group names the table's group.
  table_groups: null
  durability:
    # Open a ticket when a log entry has waited this long to be archived; use 600 in production.
    unarchived_seconds: 60.0
    # Page when this fraction of a node's log budget is used; at 0.95 the node rejects writes.
    wal_budget_ratio: 0.5
  # Where pages and tickets go besides the log: pagerduty, alertmanager, slack, webhook, smtp, apprise (docs/guide/delivery.md).
  destinations: []
  # Prefix for PagerDuty's dedup_key and a webhook's Idempotency-Key, for regions that share a receiver.
  dedup_prefix: ""
  # Rules that route incidents to destinations; empty: pages go to every destination that accepts pages.
  routes: []
  # Additional destinations for a page that nobody acknowledges.
  escalations: []
  # Heartbeat sent to an external dead-man's switch.
  heartbeat: null
  # Hooks that act on a page, such as shifting traffic: docs/reference/mitigation.md.
  mitigation: {mode: dry_run, hooks: [], after_seconds: 3.0, most_per_hour: 3, zones_out_at_most: 1, undo_after_seconds: 30.0}
  # A test page on a schedule, e.g. {at: "10:00", days: [tue]}; null: only on request.
  fire_drill: null
  # Derived from the top-level `report`.
  report: null
  # Derived from the top-level `report` if that is a list.
  reports: []
  # The other alarm engine of an active and standby pair; null: no pair.
  pair: null
  # File with the token for acknowledging, resolving and silencing; null: only programs on this machine may.
  operator_token_file: null
  # File with the token for reading; null: everyone who can connect may read.
  read_token_file: null
  # Base URL of the links in pages, and of sign-in links.
  console_url: "http://127.0.0.1:8080"
  # Rarely probed operation → its interval in seconds; `fivenines up` copies canary.operation_cadence_seconds.
  seldom_asked_seconds: {}
  # Number of (zone, endpoint, operation, connection) cells that must have reported before /ready succeeds; 0: any.
  matrix_cells: 0
  # When services page. The top-level defaults and services fill this in; set it here for a service of canary.checks.
  alerts:
    default: {page_after_seconds: null, quorum: null, remind_seconds: null, runbook: null, owner: null, window: null}
    services: {}                    # service → the same keys, title, team, and needs: [SERVICE, …]
    teams: {}                       # team → its title; the top-level teams fills this in
  services: {}                      # probe interval of each service in seconds; fivenines fills this in
  jobs: {}                          # schedule and token of each service with a heartbeat; fivenines fills this in
  removed: {}                       # services and checks removed from this file, whose incidents are closed; fivenines fills this in

# The web console, which displays data from the alarm engine's HTTP API.
console:
  host: 127.0.0.1
  port: 8080
  cfa: "http://127.0.0.1:8082"
  # File with the alarm engine's read token, if it has one.
  cfa_token_file: null
  # File with the password for browser logins; null: no login.
  read_token_file: null
  # Whether reading needs a sign-in too, at the console and the alarm engine.
  private: false
  # Single sign-on through a proxy: user_header, groups_header, trusted_proxies, operators, token_file (docs/reference/sso.md).
  login: null
  # Region → console URL, for the links in the header, and this console's region; `fivenines up` fills these in.
  regions: {}
  region: null
  # Whether the home page says how to start a drill; `fivenines up` turns it on with the bundled store.
  show_drills: false
  # The heading of /status, the page for your customers.
  status_title: Service status
  # The logo of /status: a PNG, JPEG, WebP or SVG file of up to 1 MB.
  status_logo_file: null
  # The services, or {group: TITLE}, that /status shows without a login; empty: all services, behind the login if there is one.
  public_services: []

# Where `fivenines dashboards push` uploads the dashboards.
grafana:
  url: "http://127.0.0.1:3000"
  token_file: null
  folder: fivenines

# Light sample traffic from two simulated applications, which act as the bundled store's customers.
traffic:
  tables: [orders, sessions]
  # Total across all tables; 0: disabled.
  requests_per_second: 4.0
  admin_host: 127.0.0.1
  admin_port: 8094
  admin_token_file: null
  # Base URLs to send requests to in turn; `fivenines up` fills this in.
  routers: []
  access_key_id: fivenines
  secret_access_key_file: null
  # Targets for the first application's SDK events and the second one's hook; `fivenines up` fills these in.
  csm_host: 127.0.0.1
  csm_port: null
  collector: null
  collector_token_file: null
