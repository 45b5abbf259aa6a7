# Every setting of fivenines with its default. Keep only what you change.
# `fivenines up` fills in addresses, keys and folders that are null or empty here.
# The schema for editors is docs/fivenines.schema.json. `fivenines config check` names mistakes with line and remedy.

# Where `fivenines up` keeps data, logs, certificates and secrets.
state_dir: .fivenines

# What is watched: name → its URLs, or its checks and their objective (docs/guide/services.md).
services: {}
# Who is told of pages and tickets, in a few words, e.g. {mail: ops@example.org}; cfa.destinations has every setting.
notify: []
# The weekly report (docs/guide/report.md), e.g. {every: monday 08:00, time_zone: Europe/Berlin, to: [boss@example.org, ./reports]}.
report: null

# One region: zones, routers, storage nodes, names, tables.
cluster:
  region: local
  # The regions of tables with `global: eventual` or `global: strong`. `region` is one of them, by default the first.
  regions: []
  # One of three regions that votes, but serves no global table.
  witness: null
  zones: [az1, az2, az3]
  routers_per_zone: 2
  nodes_per_zone: 3
  # Many: 127.0.<zone>.<n> as on Linux; single: 127.0.0.1 and ports, as on macOS; auto: look.
  loopback: auto
  endpoints: [standard, fips, dualstack, account]
  account: "000000000001"
  domain: fivenines.test
  # Plain HTTP of the first endpoint; the others take the ports after it.
  http_port: 8000
  # HTTPS of every endpoint, told apart by SNI.
  https_port: 8443
  # Zone to zone.
  transport_port: 7000
  # Each zone process: /ready, /state, /faults.
  admin_port: 7001
  # Region to region.
  gateway_port: 7002
  # /metrics of every storage node.
  metrics_port: 9100
  # UDP and TCP, on 127.0.0.1.
  dns_port: 10053
  dns_admin_port: 10054
  data_dir: .fivenines/cluster
  certificates_dir: .fivenines/certificates
  admin_token_file: null
  # Shared secret of the zones' transport.
  transport_token_file: null
  tables:
    - {name: "canary", partitions: 9, sort_key: true, write_units_per_partition: 1000.0, read_units_per_partition: 3000.0}
    - {name: "orders", partitions: 3, sort_key: true, write_units_per_partition: 100.0, read_units_per_partition: 300.0}
    - {name: "sessions", partitions: 3, sort_key: true, write_units_per_partition: 100.0, read_units_per_partition: 300.0}
  # Partitions of a table made by CreateTable.
  default_partitions: 3
  credentials: []
  signatures: verify
  # constant: a hit in a router's cache also asks MemDS. bimodal: only a miss does.
  metadata_cache: constant
  admission:
    # false: only partitions and storage nodes throttle.
    table_limits: true
    # A provisioned table saves unused units for so long.
    burst_seconds: 300.0
    # So long after a peak, an on-demand table may take twice as much.
    peak_after_seconds: 1800.0
    # Units a second of one storage node. Beyond them, partitions get only their allocation.
    node_read_units: 30000.0
    node_write_units: 10000.0
  timing:
    heartbeat_seconds: 0.5
    # Silence that makes a follower ask its peers.
    missed_heartbeats: 3
    # Granted from the send time of the renewal.
    lease_seconds: 3.0
    # The leader stops this much early, a successor waits this much longer.
    drift_bound_seconds: 0.1
    # A router's patience with the storage nodes, in all.
    request_timeout_seconds: 1.5
  healing:
    # A member that is silent for this long is replaced by a log replica; at least timing.lease_seconds.
    dead_after_seconds: 3.0
    # A storage replica that is missing so long is built anew on another node (or its own).
    rebuild_after_seconds: 5.0
    # A zone without any node is waited for so long, before another zone gets its log replicas.
    zone_after_seconds: 600.0
  # Where committed log entries are kept for restores: docs/dynamodb/archive.md.
  archive:
    # directory, s3, or off: nothing is archived, no point-in-time restore.
    store: directory
    # The folder; none: 'archive' beside data_dir.
    directory: null
    bucket: null
    # Names in the bucket begin with it.
    prefix: ""
    # Another store than Amazon's that speaks its protocol.
    endpoint_url: null
    region: null
    # In the format of ~/.aws/credentials; none: the usual environment.
    credentials_file: null
    # An entry waits at most so long for others to be archived with.
    seal_seconds: 10.0
    # A segment is sealed when it is so large, or has so many entries.
    seal_bytes: 4194304
    seal_entries: 5000
    # A snapshot of the rows after so many segments.
    snapshot_segments: 100
    # How far back a restore is possible; null: no limit.
    retention_days: 35.0
    # Limit of a node's log while the archive does not take it; at 95 % writes are refused. Keep it well below the disk's size.
    wal_budget_bytes: 268435456
  # How often the replicas of a group, and its archive, are compared row by row, and a node's pages are looked at.
  scrub:
    # Each group is scrubbed so often.
    every_seconds: 60.0
    # Every so many scrubs of a group compare with the archive as well, which reads it from its last snapshot on.
    reference_every: 10
    # Every page of a node's item table is looked at so often.
    pages_every_seconds: 300.0
  # When a partition is split in two (docs/dynamodb/partitions.md).
  splits:
    # false: no new split begins. The first split rules out a downgrade to format 3.
    enabled: true
    # A partition that throttles for so long is split, if that helps.
    hot_seconds: 20.0
    # A larger partition is split.
    partition_bytes: 33554432
    # A table with so many partitions is not split further.
    max_partitions: 64

# Where canaries run, what they probe, how often, and where they report.
canary:
  # Has no effect.
  region: local
  zones: [az1, az2, az3]
  hosts_per_zone: 2
  endpoints: []
  # IP or IP:port of the DNS server to ask; none: the machine's own.
  resolver: null
  # Domain → IP or IP:port of the DNS server that is asked for it and for all names below it instead.
  domain_resolvers: {}
  # Certificate authority of the endpoints; none: the machine's own.
  ca_file: null
  table: canary
  # How many partitions to look for when choosing keys.
  partitions: 9
  path_hops: []
  # Transactions are asked when listed here.
  operations: [write, strong_read, eventual_read, query, batch, control]
  connections: [fresh, pooled]
  # Each cell (endpoint × operation × connection) of a host is asked this often.
  cadence_seconds: 2.0
  # Operations with a cadence of their own.
  operation_cadence_seconds: {"query": 20.0, "transaction": 20.0, "batch": 20.0, "control": 30.0}
  # Cells on fresh connections are asked no more often than this; up sets 6 for its store.
  fresh_cadence_seconds: null
  # An attempt without an answer by then is a timeout.
  deadline_seconds: 2.0
  # An eventually consistent read that is further behind is a stale_read.
  eventual_age_seconds: 60.0
  # A ticket when another region's heartbeat in a global table is so much overdue.
  freshness_seconds: 60.0
  # How often a host repeats its own failed probes, at most; 0: never.
  extra_probes_per_second: 1.0
  # How often a host probes at once what has just failed for another zone, at most; 0: never.
  confirm_probes_per_minute: 60
  # How often a host repeats probes of what has failed lately in any zone, at most; 0: never.
  close_probes_per_second: 4.0
  # One stream of calls a zone that does what an SDK does by default: several attempts a call, backing off between them.
  sdk:
    # A call this often, endpoints and operations in turn; 0: none.
    cadence_seconds: 5.0
    retry_mode: standard
    # None: the mode's default, 4 or 10 for DynamoDB.
    max_attempts: null
  # Probes of anything else: docs/reference/canary.md.
  checks: []
  access_key_id: fivenines
  secret_access_key_file: null
  signing_region: local
  collectors: ["http://127.0.0.1:8081"]
  collector_token_file: null
  # How collectors at https addresses are known, and how the canary shows who it is.
  collector_tls:
    # Certificate authority of the collectors; none: the machine's own.
    ca_file: null
    # The canary's own certificate, where collectors ask for one.
    certificate_file: null
    # The certificate's key.
    key_file: null
  # A NATS stream in place of collectors: docs/reference/collectors.md.
  jetstream: null
  # Where reports wait that no collector has taken yet.
  spool:
    # One folder a host is made in it; null: in memory only.
    dir: .fivenines/canary
    # Of each host, on disk; the oldest is dropped first, and counted.
    max_bytes: 67108864
    # Survive a power cut, too, not only a kill; costs an fsync a batch.
    fsync: false
    # After this a batch whose collector does not come back is told as unobserved by another.
    doubt_seconds: 900.0
  admin_host: 127.0.0.1
  # Zone → port of /ready, /metrics, /echo and /faults; of a zone that is not named: the next from 8091 on that no other has.
  admin_ports: {"az1": 8091, "az2": 8092, "az3": 8093}
  # Zone → HOST or HOST:PORT where the other zones reach its canary; of a zone that is not named: admin_host.
  peers: {}
  admin_token_file: null
  # File with the token for /metrics; null: everyone who can connect may read.
  read_token_file: null

# Where observations arrive, what servers are scraped, where the ledger lives.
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
  # Certificate with its chain, and its key; none: plain HTTP.
  tls_certificate_file: null
  tls_key_file: null
  # Clients must show a certificate from this authority (mTLS); needs tls_certificate_file.
  client_ca_file: null
  # Servers' /metrics pages; the embedded stack fills this in.
  scrape: []
  # What the servers of your own services count; `services` fills this in (docs/reference/servers.md).
  service_counters: []
  # With several collectors and the same list: which part is this one's, e.g. {of: 2, mine: 0}; null: all of it.
  scrape_share: null
  scrape_interval_seconds: 2.0
  scrape_timeout_seconds: 1.0
  # How long the alarm engine may be away and still catch up entry by entry.
  feed_retention_seconds: 21600.0
  # A five-minute interval stays open this long after its end; later data makes a new version.
  seal_after_seconds: 600.0
  # Readings older than this are refused (a canary's spool is shorter).
  late_seconds: 604800.0
  # How long failed attempts are kept whole; counts stay.
  failure_retention_seconds: 2592000.0
  # Batches from a NATS stream as well as over HTTP: docs/reference/collectors.md.
  jetstream: null
  # How long counts, unobserved probes and health statements are kept.
  interval_retention_seconds: 34560000.0
  # Sealed hours as Parquet files, for reports and for whoever reads Parquet.
  history:
    # False: everything stays in the ledger's own file.
    enabled: true
    # s3://BUCKET/PREFIX, file:///PATH or a path; none: the folder history in data_dir.
    url: null
    # s3: another store than Amazon's that speaks its protocol; the bucket's region.
    endpoint_url: null
    region: null
    # How long a sealed hour stays in the ledger's own file as well; never shorter than late_seconds.
    local_seconds: 691200.0
  # Series of counters by columns (POST /v1/counters); more are refused.
  counters_series_max: 4000000
  # How much of the log of counters by columns is kept for readers of its feed.
  counters_feed_bytes: 1073741824
  # Who the customers are, and how much they may say: docs/dynamodb/customers.md.
  customers:
    # Customers by name (name, ids, table, zone); others are named by what they say.
    known: []
    # Whether customers that are not in `known` are taken at all.
    others: true
    # What is beyond is counted together as 'other'.
    customers_max: 200
    # Per customer; what is beyond is the table 'other'.
    tables_max: 200
    # SDK events hold access keys in clear: leave it on loopback.
    csm_host: 127.0.0.1
    # UDP port of SDK client-side monitoring; SDKs send to 31000, and the embedded stack listens there; 0: off.
    csm_port: null
    csm_buffer_bytes: 8388608
    # Events of other services are ignored, and counted.
    csm_services: [DynamoDB]
    # Host or host:port that programs ask → endpoint's name.
    endpoints: {}
    # Prometheus counters taken by remote write, and what their labels mean.
    counters:
      - {metric: fivenines_customer_attempts_total, level: attempt}
      - {metric: fivenines_customer_calls_total, level: call}
    # External labels by which the Prometheus servers of a pair differ: what both tell counts once.
    replica_labels: [__replica__, prometheus_replica]
    # Metric streams remembered (OTLP and remote write).
    streams_max: 20000
  # How often canaries of other zones are asked to probe an endpoint that has failed for one; 0: never.
  confirm_asks_per_minute: 12
  # Connections at a time; then an idle one gives way.
  connections_max: 256
  # Patience with a request's headers and with its body.
  request_seconds: 10.0
  # Show the merged observations on /metrics, to those who may read.
  expose_merged: true
  # Receivers of Prometheus remote write 1.0 that the merged observations are pushed to (docs/guide/deploy.md).
  remote_write: []

# What is judged, how rarely a page may be false, and where pages go.
cfa:
  # The name of the region in incidents and reports.
  region: local
  # These two have no effect: the results name zones and endpoints.
  zones: [az1, az2, az3]
  endpoints: [standard, fips, dualstack, account]
  # Canaries' endpoint → the one whose host it asks; its attempts count for both.
  endpoint_via: {}
  host: 127.0.0.1
  port: 8082
  collector: "http://127.0.0.1:8081"
  collector_token_file: null
  # URLs of the collectors whose feeds are judged; empty: collector and more_ledgers.
  feeds: []
  # How collectors at https addresses are known (ca_file), and our own certificate, where they ask for one.
  collector_tls: {ca_file: null, certificate_file: null, key_file: null}
  # URLs of more collectors. Their results are judged and reported together with those of collector; same token.
  more_ledgers: []
  data_dir: .fivenines/cfa
  objectives:
    # 99.99 % for regional tables, 0.99999 for global ones.
    default: 0.9999
    tables: {}
    # Table or service → within how many milliseconds what share of good answers must come, e.g. {shop: {limit_ms: 500, objective: 0.99}}.
    slow: {}
    # OpenSLO v1 files with objectives (docs/internals/alarms.md); values in this file win.
    openslo: []
  # dynamodb: reports also show uptime and service credits by the letter of DynamoDB's SLA (docs/reference/sla.md); null: what customers had.
  sla: null
  # For the whole fleet; the thresholds follow from it (docs/internals/alarms.md).
  false_pages_per_year: 1.0
  # true: a service that meets its objective has bursts of failures that all canary hosts see.
  shared_bursts: false
  # Burn-rate rules beside the detector: none, builtin, or a file like cfa/config/burn_rates.yaml that replaces the built-in ones.
  burn_rate_rules: none
  # URL of the collector whose counters of single tables are judged; none: no tables (docs/dynamodb/tables.md).
  counters_feed: null
  # A regular expression whose first group, found in a table's name, is the group it is added up in.
  table_groups: null
  durability:
    # A ticket when an entry has waited so long for the archive; 600 in production.
    unarchived_seconds: 60.0
    # A page when so much of a node's log budget is spent; at 0.95 it refuses writes.
    wal_budget_ratio: 0.5
  # Where pages and tickets go beside the log: pagerduty, alertmanager, slack, webhook, smtp, apprise (docs/guide/delivery.md).
  destinations: []
  # Put before PagerDuty's dedup_key and a webhook's Idempotency-Key, where regions share a receiver.
  dedup_prefix: ""
  # Which incidents go where; none: pages to all that want pages.
  routes: []
  # Who also gets a page that nobody acknowledges.
  escalations: []
  # A sign of life to a dead-man's switch outside.
  heartbeat: null
  # Hooks that act on a page, such as shifting traffic: docs/reference/mitigation.md.
  mitigation: {mode: dry_run, hooks: [], after_seconds: 3.0, most_per_hour: 3, zones_out_at_most: 1, undo_after_seconds: 30.0}
  # A test page on a schedule, e.g. {at: "10:00", days: [tue]}; null: only on request.
  fire_drill: null
  # The top-level report fills this in.
  report: null
  # The second alarm engine beside this one; null: there is none.
  pair: null
  # File with the token for acknowledging, resolving and silencing; null: only programs on this machine may.
  operator_token_file: null
  # File with the token for reading; null: everyone who can connect may read.
  read_token_file: null
  # Links in pages start with it.
  console_url: "http://127.0.0.1:8080"
  # Operations that canaries probe seldom, and how often in seconds; `fivenines up` copies canary.operation_cadence_seconds.
  seldom_asked_seconds: {}
  # How many (zone, endpoint, operation, connection) cells must have answered before /ready; 0: any.
  matrix_cells: 0
  services: {}                      # seconds between two probes of each service; fivenines fills this in
  removed: {}                       # services and checks that left this file, whose incidents end; fivenines fills this in

# The built-in console: it shows what the alarm engine's HTTP API says.
console:
  host: 127.0.0.1
  port: 8080
  cfa: "http://127.0.0.1:8082"
  # File with the alarm engine's read token, if it has one.
  cfa_token_file: null
  # File with the password that browsers are asked for; null: no login.
  read_token_file: null
  # Region → URL of its console, for links in the header, and which one this is; `fivenines up` fills these in.
  regions: {}
  region: null
  # The heading of /status, the page for your customers.
  status_title: Service status
  # The services that /status shows, without a login; empty: all services, behind the login if there is one.
  public_services: []

# Where ``fivenines dashboards push`` sends the dashboards.
grafana:
  url: "http://127.0.0.1:3000"
  token_file: null
  folder: fivenines

# Light sample traffic of two make-believe applications, so that the store has customers.
traffic:
  tables: [orders, sessions]
  # Over all tables; 0: none.
  requests_per_second: 4.0
  admin_host: 127.0.0.1
  admin_port: 8094
  admin_token_file: null
  # Base URLs to ask in turn; the embedded stack fills this in.
  routers: []
  access_key_id: fivenines
  secret_access_key_file: null
  # Where the first application's SDK events go, and what the second one's hook posts to; the embedded stack fills this in.
  csm_host: 127.0.0.1
  csm_port: null
  collector: null
  collector_token_file: null
