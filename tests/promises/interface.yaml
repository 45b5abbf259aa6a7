# What the manual of 5a8cf96e shows. README.md explains the sections.
commands:
  fivenines: --install-completion --version
  fivenines up: --auto-reload --config= --listen= --state-dir=
  fivenines watch: --anyway --clients= --config= --counters= --mail-server= --name= --no-start --notify= --objective= --page-after=
    --part-pattern= --part= ARGUMENT-1
  fivenines test: --json --junit= --wait= ARGUMENT-1
  fivenines import: --dry-run --json --prometheus= ARGUMENT-1
  fivenines locations: --config= --json --state-dir=
  fivenines locations add: --config= --json --replace --state-dir= --token-file= --token-only ARGUMENT-1
  fivenines locations remove: --config= --json --state-dir= ARGUMENT-1
  fivenines users: --json
  fivenines users add: --json --viewer ARGUMENT-1
  fivenines users remove: ARGUMENT-1
  fivenines join: --allow-any-command --allow-command= --allow-python= --allow-secret= --health-port= --no-run --state-dir=
    --token-file= --token= ARGUMENT-1
  fivenines health: --config= --json
  fivenines config: ''
  fivenines config check: --ask --config= --files-of= --json --state-dir=
  fivenines config schema: ''
  fivenines config reload: --config= --json --pid= --state-dir=
  fivenines backup: --config= --json --state-dir= --verify ARGUMENT-1
  fivenines restore: --config= --force --json ARGUMENT-1
  fivenines status: --config= --detail --group= --json --once --region= ARGUMENT-1
  fivenines incidents: --blips --comment= --for= --group= --json --limit= --month= --public-reason= --reason= --search= --service=
    --severity= --to= --undo --update= --yes ARGUMENT-1
  fivenines downtime: --json
  fivenines downtime record: --from= --group= --json --public-reason= --reason= --to= --yes ARGUMENT-1
  fivenines downtime idle: --from= --group= --json --reason= --to= --yes ARGUMENT-1
  fivenines downtime holiday: --json --reason= --yes ARGUMENT-1 ARGUMENT-2
  fivenines downtime undo: --for= --json --yes ARGUMENT-1
  fivenines downtime list: --json ARGUMENT-1
  fivenines silence: ''
  fivenines silence add: --anyway --comment= --end= --for= --json --scope= --severity= --start=
  fivenines silence list: --json
  fivenines silence expire: --json ARGUMENT-1
  fivenines maintenance: ''
  fivenines maintenance add: --anyway --comment= --end= --exclude --for= --json --public-message= --repeat= --scope= --start=
    --time-zone=
  fivenines maintenance list: --json
  fivenines maintenance expire: --json ARGUMENT-1
  fivenines notice: ''
  fivenines notice add: --json --service= ARGUMENT-1
  fivenines notice list: --json
  fivenines notice end: --json ARGUMENT-1
  fivenines subscribers: --json
  fivenines subscribers list: --json
  fivenines subscribers remove: --json ARGUMENT-1
  fivenines mitigation: --json
  fivenines gate: --bake= --cfa= --config= --json --region= --service= --since= --tolerance= --version= --wait=
  fivenines report: --bad= --config= --downtime= --excluded= --fails-after= --format= --from= --good= --group= --history=
    --idle= --log-format= --log= --month= --name= --objective= --out= --part-pattern= --part= --public --quarter= --report=
    --send --service= --skip= --sla= --time-zone= --to= --week= --year= ARGUMENT-1
  fivenines customers: --config= --json --links --month= --out=
  fivenines customers send: --month= --wait= --yes ARGUMENT-1
  fivenines customers cancel: --month= ARGUMENT-1
  fivenines customers report: --month= --out= --version= ARGUMENT-1
  fivenines trends: --json --weeks= ARGUMENT-1
  fivenines ledger: ''
  fivenines ledger verify: --data-dir= --history= --json
  fivenines ledger repair: --data-dir= --json
  fivenines ledger exclude: --anyway --dry-run --end= --group= --json --list --reason= --service= --start= --undo= --zone=
  fivenines ledger availability: --json --service= --version=
  fivenines backtest: --from= --json --offline --policy=
  fivenines dashboards: ''
  fivenines dashboards build: --config= --out= --prometheus=
  fivenines dashboards check: ''
  fivenines dashboards push: ''
  fivenines rules: ''
  fivenines rules build: --out=
  fivenines rules check: --out=
  fivenines demo: --config=
  fivenines drill: ''
  fivenines drill page: --json --now
  fivenines drill list: --json
  fivenines drill run: --chart= --file= --json --seed= --simulated ARGUMENT-1
  fivenines fault: ''
  fivenines fault list: --json --kinds
  fivenines fault add: --json ARGUMENT-1 ARGUMENT-2
  fivenines fault clear: --json ARGUMENT-1
  fivenines tables: --json ARGUMENT-1
  fivenines endpoints: --env --json --region=
  fivenines canary: ''
  fivenines canary run: --config= --zone=
  fivenines canary table: --json --print-policy --profile= --service= --wait=
  fivenines collector: ''
  fivenines collector run: --config=
  fivenines gateway: ''
  fivenines gateway run: --config= --listen=
  fivenines cfa: ''
  fivenines cfa run: --config=
  fivenines console: ''
  fivenines console run: --config=
  fivenines cluster: ''
  fivenines cluster run: ''
  fivenines cluster restore: --as= --at= --json --table=
  fivenines cluster archive: ''
  fivenines cluster archive list: --json
  fivenines cluster archive verify: --json
required:
  fivenines import: 1
  fivenines locations add: 1
  fivenines locations remove: 1
  fivenines users add: 1
  fivenines users remove: 1
  fivenines downtime record: 2
  fivenines downtime idle: 2
  fivenines downtime holiday: 1
  fivenines downtime undo: 1
  fivenines silence expire: 1
  fivenines maintenance expire: 1
  fivenines notice add: 1
  fivenines notice end: 1
  fivenines subscribers remove: 1
  fivenines customers report: 1
  fivenines fault add: 1
  fivenines canary run: 1
  fivenines cluster run: 1
  fivenines cluster restore: 2
settings:
  file: backup canary cfa cluster collector console customer_mail customers defaults discover gateway grafana include notify
    report services slas state_dir status_page_url status_pages status_url supplier teams time_zone traffic
  file.services.*: access_key_id additional addresses answers authority body ca_file cadence_seconds certificate_file checks
    clients command counters cwd database db=0 deadline_seconds delete dont_fragment=false dynamodb env every excerpt=true
    expect expect_answers expect_body expect_body_pattern expect_headers expect_json expect_pattern expect_rcode:NOERROR expect_rcode:NXDOMAIN
    expect_status expect_url expect_whole_body follow form from get group grpc_service head header_files headers heartbeat
    host ip:4 ip:6 ip:prefer-4 ip:prefer-6 json key_file key_prefix kind:command kind:dns kind:grpc kind:http kind:icmp kind:postgres
    kind:python kind:redis kind:tcp kind:tls lacks lacks_headers lacks_pattern max_body_bytes=1048576 method min_answers min_days
    name needs notify:none oauth2 objective only=false options owner packets=3 page_after password password_file patch pooled=false
    port=443 port=5432 port=6379 post probe profile proxy proxy_password_file put query query_class:CH query_class:HS query_class:IN
    quorum recursion=true remind replicas require retries run runbook secret_access_key_file send server server_name service
    signing_region size=56 slow sslmode:disable sslmode:prefer sslmode:require sslmode:verify-ca sslmode:verify-full starttls:imap
    starttls:pop3 starttls:postgres starttls:smtp status steps table talk team title tls=false token token_file transport:tcp
    transport:tls transport:udp ttl type uptime_from:checks uptime_from:clients uptime_from:counters uptime_from:servers url
    username verify=true version_header was when_traffic_stops:ignore when_traffic_stops:page when_traffic_stops:ticket within
    write=false zones
  file.services.*.steps: always=false body ca_file certificate_file delete excerpt=true expect expect_body expect_body_pattern
    expect_headers expect_json expect_status expect_url expect_whole_body follow form get head header_files headers ip:4 ip:6
    ip:prefer-4 ip:prefer-6 json keep key_file lacks lacks_headers lacks_pattern max_body_bytes=1048576 method min_days name
    oauth2 options password password_file patch post proxy proxy_password_file put require server_name status token token_file
    url username verify=true
  file.services.*.steps.keep.*: cookie header path pattern
  file.services.*.talk: expect expect_bytes send send_hex starttls=false
  file.services.*.answers: all any none
  file.services.*.slow: limit objective=0.99
  file.services.*.checks: additional addresses answers authority body ca_file cadence_seconds certificate_file command cwd
    database db=0 deadline_seconds delete dont_fragment=false env every excerpt=true expect expect_answers expect_body expect_body_pattern
    expect_headers expect_json expect_pattern expect_rcode:NOERROR expect_rcode:NXDOMAIN expect_status expect_url expect_whole_body
    follow form from get grpc_service head header_files headers host ip:4 ip:6 ip:prefer-4 ip:prefer-6 json key_file key_prefix
    kind:command kind:dns kind:grpc kind:http kind:icmp kind:postgres kind:python kind:redis kind:tcp kind:tls lacks lacks_headers
    lacks_pattern max_body_bytes=1048576 method min_answers min_days name oauth2 only=false options packets=3 password password_file
    patch pooled=false port=443 port=5432 port=6379 post probe proxy proxy_password_file put query query_class:CH query_class:HS
    query_class:IN recursion=true require retries run send server server_name service size=56 sslmode:disable sslmode:prefer
    sslmode:require sslmode:verify-ca sslmode:verify-full starttls:imap starttls:pop3 starttls:postgres starttls:smtp status
    steps table talk tls=false token token_file transport:tcp transport:tls transport:udp ttl type url username verify=true
    version_header within write=false
  file.services.*.counters: bad build_info ca_file certificate_file duration duration_unit:ms duration_unit:ns duration_unit:s
    duration_unit:us errors excluded fails_after format good headers key_file leads=true log part part_pattern parts_max=200
    password password_file past past_files prometheus scrape service_name skip tenant token token_file total username version_label
  file.services.*.clients: bad build_info ca_file certificate_file duration duration_unit:ms duration_unit:ns duration_unit:s
    duration_unit:us errors excluded fails_after format good headers hosts key_file leads=true log part part_pattern parts_max=200
    password password_file past past_files prometheus scrape skip tenant token token_file total username version_label
  file.services.*.heartbeat: cron every grace=3600 methods:POST time_zone token token_file
  file.defaults: ca_file every excerpt=true follow from ip:4 ip:6 ip:prefer-4 ip:prefer-6 min_days objective owner page_after
    proxy proxy_password_file quorum remind runbook team verify=true within
  file.notify: alertmanager apprise log mail pagerduty slack webhook
  file.notify.mail: api_key api_key_file api_url broken_after_seconds=60 ca_file certificate_file fallback fallback_after_attempts=8
    fallback_after_seconds=60 from group_seconds=0 headers host key_file kind:alertmanager kind:apprise kind:log kind:pagerduty
    kind:slack kind:smtp kind:webhook most_per_minute name oauth2 password password_file port recipients routing_key routing_key_file
    secret_file security:plain security:starttls security:tls sender server severities:page severities:ticket smtp team tenant
    to token_file url url_file username
  file.notify.log: api_key api_key_file api_url broken_after_seconds=60 ca_file certificate_file fallback fallback_after_attempts=8
    fallback_after_seconds=60 group_seconds=0 headers key_file kind:alertmanager kind:apprise kind:log kind:pagerduty kind:slack
    kind:smtp kind:webhook most_per_minute name password_file routing_key routing_key_file secret_file severities:page severities:ticket
    smtp team tenant token_file url url_file username
  file.teams.*: escalate notify tickets title
  file.teams.*.escalate: after to
  file.report: every formats:csv formats:html formats:json formats:parquet formats:pdf formats:xlsx group public=false services
    team time_zone title to
  file.report.to: addresses bucket endpoint_url folder mail region smtp
  file.report.to.smtp: ca_file host oauth2 password password_file port recipients security:plain security:starttls security:tls
    sender username
  file.backup: endpoint_url every=86400 keep=14 region to
  file.discover: kubernetes
  file.discover.kubernetes: ca_file domains every=30 groups namespaces objective page_after=120 selector server status team
    teams token_file when_removed:forget when_removed:page within=10
  file.status_pages.*: logo_file services title url
  file.slas.*: combined=false credits down_at every:month every:quarter every:week every:year holidays hours interval max_credit
    max_maintenance min_outage min_requests=0 send:automatically send:manually target time_zone uptime_from:checks uptime_from:clients
    uptime_from:counters uptime_from:requests uptime_from:servers
  file.customers.*: page services since sla title to until
  file.supplier: contact logo_file name note
  file.customer_mail: ca_file from oauth2 password password_file rate security:plain security:starttls security:tls server
    username
  file.customer_mail.oauth2: client_id client_secret client_secret_file params scopes token_url
  file.cluster: account admin_port=7001 admin_token_file admission archive certificates_dir credentials data_dir default_partitions=3
    dns_admin_port=10054 dns_port=10053 domain endpoints gateway_port=7002 healing http_port=8000 https_port=8443 loopback:auto
    loopback:many loopback:single metadata_cache:bimodal metadata_cache:constant metrics_port=9100 nodes_per_zone=3 region
    regions routers_per_zone=2 scrub signatures:off signatures:verify splits tables timing transport_port=7000 transport_token_file
    witness zones
  file.cluster.tables: global:eventual global:strong name partitions=3 read_units_per_partition=3000 sort_key=true write_units_per_partition=1000
  file.cluster.credentials: access_key_id secret_access_key_file
  file.cluster.admission: burst_seconds=300 node_read_units=30000 node_write_units=10000 peak_after_seconds=1800 table_limits=true
  file.cluster.timing: drift_bound_seconds=0.1 heartbeat_seconds=0.5 lease_seconds=3 missed_heartbeats=3 request_timeout_seconds=1.5
  file.cluster.healing: dead_after_seconds=3 rebuild_after_seconds=5 zone_after_seconds=600
  file.cluster.archive: bucket credentials_file directory endpoint_url prefix region retention_days=35 seal_bytes=4194304
    seal_entries=5000 seal_seconds=10 snapshot_segments=100 store:directory store:off store:s3 wal_budget_bytes=268435456
  file.cluster.scrub: every_seconds=60 pages_every_seconds=300 reference_every=10
  file.cluster.splits: enabled=true hot_seconds=20 max_partitions=64 partition_bytes=33554432
  file.canary: access_key_id admin_host admin_ports admin_token_file ca_file cadence_seconds=2 checks close_probes_per_second=4
    collector_tls collector_token_file collectors confirm_probes_per_minute=60 connections:fresh connections:pooled deadline_seconds=2
    domain_resolvers endpoints eventual_age_seconds=60 extra_probes_per_second=1 fresh_cadence_seconds freshness_seconds=60
    hosts_per_zone=2 jetstream operation_cadence_seconds operations:batch operations:control operations:eventual_read operations:query
    operations:strong_read operations:transaction operations:write partitions=9 path_hops peers read_token_file region resolver
    sdk secret_access_key_file signing_region spool table zones
  file.canary.endpoints: access_key_id addresses from host name operations:batch operations:control operations:eventual_read
    operations:query operations:strong_read operations:transaction operations:write port=443 profile replicas secret_access_key_file
    service signing_region table tls=true
  file.canary.path_hops: address router zone
  file.canary.sdk: cadence_seconds=5 max_attempts retry_mode:legacy retry_mode:standard
  file.canary.checks: additional addresses answers authority body ca_file cadence_seconds certificate_file command cwd database
    db=0 deadline_seconds dont_fragment=false env excerpt=true expect expect_answers expect_body expect_body_pattern expect_headers
    expect_json expect_pattern expect_rcode:NOERROR expect_rcode:NXDOMAIN expect_status expect_url expect_whole_body follow
    form from grpc_service header_files headers host ip:4 ip:6 ip:prefer-4 ip:prefer-6 key_file key_prefix kind:command kind:dns
    kind:grpc kind:http kind:icmp kind:postgres kind:python kind:redis kind:tcp kind:tls lacks lacks_headers lacks_pattern
    max_body_bytes=1048576 method min_answers min_days name oauth2 only=false options packets=3 password password_file pooled=false
    port=443 port=5432 port=6379 probe proxy proxy_password_file query query_class:CH query_class:HS query_class:IN recursion=true
    require retries run send server server_name service size=56 sslmode:disable sslmode:prefer sslmode:require sslmode:verify-ca
    sslmode:verify-full starttls:imap starttls:pop3 starttls:postgres starttls:smtp steps table talk tls=false token token_file
    transport:tcp transport:tls transport:udp ttl type url username verify=true version_header write=false
  file.canary.jetstream: ca_file certificate_file credentials_file key_file nkey_file servers shards=1 stream token_file
  file.canary.spool: dir doubt_seconds=900 fsync=false max_bytes=67108864
  file.collector: client_ca_file confirm_asks_per_minute=12 connections_max=256 counters_feed_bytes=1073741824 counters_series_max=4000000
    customers data_dir expose_merged=true failure_bytes_max=24000000 failure_retention_seconds=2592000 feed_retention_seconds=21600
    history host interval_retention_seconds=34560000 jetstream late_seconds=604800 logs port=8081 read_token_file remote_write
    request_seconds=10 scrape scrape_interval_seconds=2 scrape_share scrape_timeout_seconds=1 seal_after_seconds=600 service_counters
    tls_certificate_file tls_key_file token_file
  file.collector.scrape: access name role url zone
  file.collector.scrape.access: ca_file certificate_file headers key_file password password_file tenant token token_file username
  file.collector.service_counters: bad build_info duration duration_unit:ms duration_unit:ns duration_unit:s duration_unit:us
    errors excluded leads=true part part_pattern parts_max=200 service slow_ms source:page source:prometheus targets total
    version_label
  file.collector.logs: bad excluded files format good leads=true part part_pattern parts_max=200 past_files service skip slow_ms
    total
  file.collector.scrape_share: mine of
  file.collector.jetstream: ca_file certificate_file credentials_file key_file max_bytes=8589934592 mine nkey_file replicas=1
    servers shards=1 stream token_file
  file.collector.history: enabled=true endpoint_url local_seconds=691200 region url
  file.collector.customers: counters csm_buffer_bytes=8388608 csm_host csm_port csm_services customers_max=200 endpoints known
    others=true pushed replica_labels service_hosts slow_ms streams_max=20000 tables_max=200
  file.collector.customers.known: ids name table zone
  file.collector.customers.pushed: excluded leads=true part part_pattern parts_max=200 service service_name
  file.collector.customers.counters: customer_label level:attempt level:call metric operation_label outcome_label outcomes
    table_label
  file.collector.remote_write: backfill=false bearer_token_file ca_file client_certificate_file client_key_file first_wait_seconds=0.1
    headers labels longest_wait_seconds=10 name password_file samples_per_request=5000 shards=4 step_seconds=5 timeout_seconds=30
    url username
  file.gateway: certificate_file collector connections_max=1024 data_dir key_file listen peer tls=true tokens_dir url
  file.cfa: alerts burn_rate_rules collector collector_tls collector_token_file console_url counters_feed data_dir dedup_prefix
    destinations durability endpoint_via escalations false_pages_per_year=1 feeds fire_drill heartbeat host jobs matrix_cells=0
    mitigation more_ledgers objectives operator_token_file pair port=8082 read_token_file region removed report reports routes
    seldom_asked_seconds services shared_bursts=false sla:dynamodb table_groups time_zone
  file.cfa.collector_tls: ca_file certificate_file key_file
  file.cfa.objectives: default=0.9999 openslo slow tables
  file.cfa.objectives.slow.*: limit_ms objective=0.99
  file.cfa.alerts: default services teams
  file.cfa.alerts.default: owner page_after_seconds quorum remind_seconds runbook
  file.cfa.alerts.services.*: group needs owner page_after_seconds quorum remind_seconds runbook team title uptime_from:checks
    uptime_from:clients uptime_from:counters uptime_from:servers when_traffic_stops:ignore when_traffic_stops:page when_traffic_stops:ticket
  file.cfa.durability: unarchived_seconds=60 wal_budget_ratio=0.5
  file.cfa.routes: categories groups scope severities:page severities:ticket tables ticket_hours to
  file.cfa.escalations: after_seconds groups services to
  file.cfa.fire_drill: at days objective_seconds=30 open_seconds=120 scopes time_zone
  file.cfa.report: every formats:csv formats:html formats:json formats:parquet formats:pdf formats:xlsx group only public=false
    services team time_zone title to
  file.cfa.report.to: addresses bucket endpoint_url folder region smtp
  file.cfa.heartbeat: ca_file certificate_file every_seconds=60 key_file kind:alertmanager kind:ping password_file tenant
    token_file url url_file username
  file.cfa.pair: ca_file lease_seconds=6 name peer token_file
  file.cfa.mitigation: after_seconds=3 hooks mode:act mode:dry_run mode:off most_per_hour=3 undo_after_seconds=30 zones_out_at_most=1
  file.cfa.mitigation.hooks: command name on:endpoint on:node on:partition on:router on:table on:version on:zone on:zone_endpoint
    socket timeout_seconds=10 token_file undo=true url
  file.cfa.jobs.*: cron every_seconds methods:POST time_zone token_file
  file.console: cfa cfa_token_file host login port=8080 private=false public_services read_token_file region regions show_drills=false
    status_logo_file status_title
  file.console.login: groups_header groups_separator operators token_file trusted_proxies user_header
  file.console.public_services: group
  file.grafana: folder token_file url
  file.traffic: access_key_id admin_host admin_port=8094 admin_token_file collector collector_token_file csm_host csm_port
    requests_per_second=4 routers secret_access_key_file tables
examples:
- '{cluster: {archive: {store: s3, bucket: backups, prefix: fivenines, region: eu-north-1}}}'
- '{cluster: {regions: [east, west, north], witness: north, tables: [{name: canary}, {name: carts, global: eventual}, {name:
  stock, global: strong}]}}'
- '{canary: {operations: [write, strong_read, eventual_read, query, batch, control], connections: [fresh, pooled], cadence_seconds:
  2.0, operation_cadence_seconds: {query: 20.0, batch: 20.0, control: 30.0}}}'
- '{canary: {sdk: {cadence_seconds: 5.0, retry_mode: standard, max_attempts: 3}}}'
- '{collector: {customers: {known: [{name: orders-service, ids: [orders-prod, orders-batch], table: orders, zone: az1}], endpoints:
  {"dynamodb.eu-west-1.amazonaws.com": standard}}}}'
- '{collector: {customers: {counters: [{metric: shop_requests_total, level: attempt, outcome_label: code, outcomes: {ok: success,
  gave_up: timeout}}]}}}'
- '{cfa: {counters_feed: ''http://127.0.0.1:8081'', table_groups: "^(\\w+)-"}}'
- '{services: {carts: {dynamodb: "https://dynamodb.eu-west-1.amazonaws.com"}}}'
- '{canary: {endpoints: [{name: carts, service: carts, host: dynamodb.eu-west-1.amazonaws.com, profile: watch}, {name: users,
  service: users, host: alternator.example, port: 8043, table: probe, access_key_id: canary, secret_access_key_file: users_key,
  addresses: [10.0.1.5, 10.0.2.5, 10.0.3.5]}]}}'
- '{services: {ireland: {dynamodb: "https://dynamodb.eu-west-1.amazonaws.com", replicas: [eu-west-1, us-east-1]}, virginia:
  {dynamodb: "https://dynamodb.us-east-1.amazonaws.com", replicas: [eu-west-1, us-east-1]}}}'
- '{services: {shop: {url: ''https://shop.example/health'', page_after: 2m}}, notify: [{webhook: ''https://hooks.example/pages''}]}'
- '{services: {db: ''tcp://db.example:5432'', blog: {url: "https://blog.example/", needs: db}}}'
- '{services: {home: ''https://shop.example/''}}'
- '{defaults: {every: 1m, within: 10s}, services: {home: {get: "https://shop.example/", follow: true, expect: Welcome}, api:
  {get: "https://shop.example/health", status: 2xx, require: "db.lag < 2.5"}, login: {steps: [{get: ''https://shop.example/login'',
  keep: {csrf: {pattern: ''name="csrf" value="([^"]+)"''}}}, {post: /login, form: {csrf: "{{csrf}}", user: canary, password:
  "${SHOP_PASSWORD}"}, follow: true, expect: Hello canary}]}}}'
- '{slas: {premium: {target: 99.9 %, down_at: over 5 %, uptime_from: [requests], credits: {99.9 %: 10 %, 99 %: 25 %}}}}'
- '{slas: {database: {target: 99.99 %, down_at: 100 %, uptime_from: [requests], credits: {99.99 %: 3 days, 99 %: 7 days}}}}'
- '{slas: {storage: {target: 99.9 %, interval: 5m, uptime_from: [requests], credits: {99.9 %: 10 %, 95 %: 100 %}}}}'
- '{slas: {builds: {target: 99.9 %, interval: period, every: quarter, uptime_from: [requests], credits: {99.9 %: 10 %}}}}'
- '{slas: {hosting: {target: 100 %, interval: period, uptime_from: [checks], min_outage: 5m, credits: 100x, max_credit: 25
  %}}}'
- '{slas: {product: {target: 99.9 %, down_at: over 5 %, uptime_from: [requests], combined: true, credits: {99.9 %: 10 %}}}}'
- '{services: {product: {clients: {log: /var/log/nginx/*.access.log, part: host}}}}'
- '{slas: {office: {target: 99.5 %, hours: ''Mon-Fri 08:00-18:00'', holidays: [2027-01-01, 2027-03-26], time_zone: Europe/Berlin,
  max_maintenance: 4h}}}'
- '{services: {api: {clients: {log: /var/log/nginx/access.log, part: host, good: ''status=~"4.."'', fails_after: 30s}}}}'
- '{services: {api: {checks: ''https://api.example/health'', counters: {scrape: "api.example:9090", total: api_requests_total,
  bad: ''code=~"5.."'', part: tenant}}}}'
- '{notify: [{mail: {to: night-shift@example.org, server: mail.example.org}}]}'
- '{notify: [{slack: secrets/slack}, {pagerduty: secrets/pagerduty}, {apprise: secrets/telegram}, {webhook: ''https://hooks.example/fivenines''},
  {alertmanager: ''http://alertmanager.example:9093''}]}'
- '{notify: [{mail: {to: night-shift@example.org, server: smtp.office365.com, username: alerts@example.org, oauth2: {token_url:
  ''https://login.microsoftonline.com/TENANT_ID/oauth2/v2.0/token'', client_id: CLIENT_ID, client_secret_file: /etc/fivenines/secrets/mail,
  scopes: ''https://outlook.office365.com/.default''}}}]}'
- '{notify: {pagerduty: {routing_key_file: secrets/pagerduty, api_key_file: secrets/pagerduty-api}}}'
- '{cfa: {fire_drill: {at: "10:00", days: [tue], objective_seconds: 30}}}'
- '{services: {shop: {url: "https://shop.example/health", group: Storefront}, search: {url: "https://search.example/health",
  group: Storefront}, billing: {url: "https://billing.example/health", group: Back office}}}'
- '{services: {shop: {url: "https://shop.example/health", group: Storefront}}, cfa: {destinations: [{kind: webhook, name:
  web, url: "https://hooks.example/web"}], routes: [{groups: [Storefront], to: [web]}]}}'
- '{services: {backup: {heartbeat: {cron: "0 2 * * *", grace: 1h, token_file: backup_token}}}}'
- '{console: {port: 8080}, collector: {port: 8081}, cfa: {port: 8082}, canary: {admin_ports: {local: 8091}}}'
- '{discover: {kubernetes: {domains: [example.org], namespaces: [shop], selector: tier=public}}}'
- '{services: {shop: ''https://shop.example/health'', db: {url: "tcp://db.example:5432", from: [az1, az2]}}}'
- '{slas: {premium: {target: 99.9 %, down_at: 5 %, uptime_from: [requests], credits: {99.9 %: 5 %, 99.5 %: 10 %}}}}'
- '{services: {api: {clients: {log: /var/log/nginx/access.log, part: host, past: 62d}}}}'
- '{services: {api: {clients: {log: /var/log/nginx/access.log, excluded: ''path="/health"'', fails_after: 30s}}}}'
- '{defaults: {within: 10s, follow: true}, notify: [{slack: {url: ''${SLACK_URL}''}}], services: {shop-front-page: {title:
  Front page, group: shop, get: ''https://shop.example/'', min_days: 3, every: 1m, page_after: 2m, remind: ''off''}, api:
  {get: ''https://api.example/health'', status: 100-299, require: db == UP, every: 5m, page_after: 5m, remind: ''off''}}}'
- '{backup: {to: /var/backups/fivenines, every: 24h, keep: 14}, cfa: {heartbeat: {url: "https://hooks.example/alive", every_seconds:
  60}}}'
- '{notify: [{mail: {to: ops@example.org, server: mail.example.org}}], report: {every: ''monday 08:00'', to: [boss@example.org,
  ./reports, ''s3://availability/weekly'']}}'
- '{services: {home: ''https://www.example/'', shop: {objective: 99.9 %, checks: [''https://shop.example/health'', {post:
  ''https://shop.example/orders'', json: {item: canary}, expect: {accepted: canary}}]}}}'
- '{defaults: {every: 30s, within: 10s, page_after: 2m}, services: {shop: {url: "https://shop.example/health", owner: Checkout
  team, page_after: 30s}}}'
- '{services: {market: {url: ''https://shop.example/health'', was: shop}}}'
- '{services: {shop: {zones: {az1: 10.0.1.5, az2: [10.0.2.5, 10.0.2.6]}, checks: ''https://shop.example/health''}}}'
- '{defaults: {every: 10s, within: 5s, page_after: 30s}, services: {shop: {needs: db, steps: [{get: ''https://shop.example/login'',
  keep: {csrf: {pattern: ''name="csrf" value="([^"]+)"''}}}, {post: /login, form: {csrf: "{{csrf}}", user: canary, password:
  "${SHOP_PASSWORD}"}, follow: true, expect: Hello canary}]}, db: {url: ''postgres://monitor:${DB_PASSWORD}@db.example/shop'',
  from: local}, backup: {heartbeat: {cron: "0 2 * * *", grace: 1h, token_file: backup_token}}}, notify: [{webhook: ''https://hooks.example/pages''}]}'
- '{time_zone: Europe/Berlin, services: {shop: {url: "https://shop.example/", title: Online shop}, db: ''tcp://db.example:5432''},
  console: {status_title: Acme status, public_services: [shop]}}'
- '{services: {api: {title: API, counters: {scrape: "api.example:9090", total: api_requests_total, bad: ''code=~"5.."'', part:
  tenant}}, shop: {url: "https://shop.example/", title: Online shop}}, status_pages: {acme-7f3k9q2xw5hd: {title: Status for
  Acme, services: [api/acme, shop]}}}'
- '{status_url: ''https://status.example.org'', notify: [{mail: {to: ops@example.org, server: mail.example.org}}]}'
- '{teams: {platform: {notify: {slack: secrets/slack}}, payments: {notify: {webhook: "https://hooks.example/payments"}}},
  services: {shop: {url: "https://shop.example/health", team: platform}, billing: {url: "https://billing.example/health",
  team: payments}}}'
- '{teams: {platform: {notify: {slack: secrets/slack}, escalate: [{after: 10m, to: managers}]}, managers: {notify: {mail:
  {to: cto@example.org, server: mail.example.org}}}}, services: {shop: {url: "https://shop.example/health", team: platform}}}'
- '{time_zone: Europe/Berlin, teams: {platform: {notify: {slack: secrets/slack}, tickets: ''mon-fri 09:00-18:00''}}, services:
  {shop: {url: "https://shop.example/health", team: platform}}}'
- '{cfa: {console_url: ''https://mon.example''}, console: {private: true, public_services: [shop]}, services: {shop: ''https://shop.example/health''}}'
- '{services: {api: {checks: ''https://api.example/health'', counters: {scrape: ["10.0.1.5:9090"], total: ''api_requests_total{route!="/health"}'',
  bad: ''code=~"5..|499"'', part: tenant}}}}'
- '{services: {api: {clients: {scrape: ''10.0.0.2:8405'', total: ''haproxy_frontend_http_responses_total{proxy="api"}'', bad:
  ''code="5xx"''}}}}'
- '{services: {api: {clients: {hosts: api.example}}}}'
- '{canary: {checks: [{kind: http, name: shop-health, service: shop, url: "https://shop.example/health", expect_status: [200,
  204], cadence_seconds: 10}, {kind: tcp, name: smtp, host: mail.example, port: 25, expect: "^220 "}, {kind: tls, name: shop-certificate,
  host: shop.example, min_days: 14}, {kind: dns, name: mail-exchange, query: shop.example, type: MX, min_answers: 2}, {kind:
  python, name: queue-depth, service: shop, probe: queue_depth, options: {limit: 500}}]}}'
- '{canary: {admin_host: 0.0.0.0, admin_ports: {az1: 8091, az2: 8091, az3: 8091}, peers: {az1: 10.0.1.10, az2: 10.0.2.10,
  az3: "canary-az3.example.org:8091"}}}'
- '{services: {shop: {every: 5m, within: 90s, checks: [{name: checkout, run: [npx, playwright, test, checkout.spec.ts, --reporter=line],
  cwd: e2e, env: {SHOP_PASSWORD: "${SHOP_PASSWORD}"}}, {name: export, run: ''find exports -mmin -60 -type f | grep -q . ||
  { echo "no export for an hour"; exit 1; }''}]}}}'
- '{services: {orders: [{python: "checks/backlog.py:depth", options: {folder: spool, limit: 500}}]}}'
- '{services: {shop: [{get: "https://shop.example/", ip: prefer-4, min_days: 21}, {get: "https://shop.example/health", proxy:
  "http://monitor@proxy.example:3128", proxy_password_file: proxy_password}], billing: [{get: "https://billing.example/",
  ca_file: ca.pem, certificate_file: client.pem, key_file: client.key}], printer: [{get: "https://printer.example/", verify:
  false, min_days: 0}], mail: [{url: "tls://mail.example:587", starttls: smtp}]}}'
- '{services: {db: [''postgres://monitor:${DB_PASSWORD}@db.example/shop'', {url: "postgres://monitor@db.example/shop", password_file:
  db_password, ca_file: ca.pem, write: true}, {name: backlog, url: ''postgres://monitor@db.example/shop'', password_file:
  db_password, query: SELECT count(*) FROM orders WHERE NOT shipped, expect: "< 500"}]}}'
- '{services: {cache: [''redis://:${REDIS_PASSWORD}@cache.example'', {url: "rediss://monitor@secure-cache.example/2", password_file:
  redis_password, ca_file: ca.pem, write: true}, {name: queue, url: "redis://cache.example", password_file: redis_password,
  command: LLEN jobs, expect: "< 1000"}, {name: role, url: "redis://cache.example", password_file: redis_password, command:
  INFO replication, expect_pattern: "role:master"}]}}'
- '{services: {shop: {checks: [{get: "https://shop.example/", follow: true, expect: Welcome, lacks: Maintenance}, {head: "https://shop.example/catalogue.pdf",
  expect_headers: {content-type: pdf}}, {get: ''https://shop.example/health'', status: 2xx, require: ["db.lag < 2.5", "len(nodes)
  >= 3", "has(version)", "state in [ok, warm]"]}, {post: "https://shop.example/api/quotes", json: {item: canary}, token: "${SHOP_TOKEN}"}]}}}'
- '{services: {shop: {checks: [{get: "https://shop.example/", follow: 3, expect_url: /home$}, {name: moved, get: "https://shop.example/",
  status: 302, expect_headers: {location: /home$}}]}}}'
- '{services: {api: {checks: [{get: ''https://shop.example/api/stock'', oauth2: {token_url: ''https://login.example/token'',
  client_id: monitor, client_secret: ''${CLIENT_SECRET}'', scopes: [stock.read], params: {audience: shop}}}]}}}'
- '{services: {shop: {checks: [{name: buy, every: 1m, within: 20s, steps: [{get: ''https://shop.example/login'', keep: {csrf:
  {pattern: ''name="csrf" value="([^"]+)"''}}}, {name: login, post: /login, form: {csrf: "{{csrf}}", user: canary, password:
  "${SHOP_PASSWORD}"}, follow: true, expect: Hello canary}, {post: /carts, json: {item: canary}, keep: {cart: id}}, {post:
  "/carts/{{cart}}/order", require: "state == paid"}, {delete: "/carts/{{cart}}", always: true}]}]}}}'
- '{services: {gateway: ''icmp://gateway.example'', tunnel: {url: "icmp://vpn.example", size: 1392, dont_fragment: true}}}'
- '{services: {ssh: {url: "tcp://ssh.example:22", expect: "^SSH-2.0-"}, cache: {url: "tcp://cache.example:6379", send: "PING\r\n",
  expect: PONG}, mail: {url: ''tcp://mail.example:587'', talk: [{expect: "^220 "}, {send: "EHLO monitor\r\n", expect: "^250[
  -]STARTTLS"}, {send: "STARTTLS\r\n", expect: "^220 ", starttls: true}, {send: "EHLO monitor\r\n", expect: "^250[ -]AUTH"},
  {send: "QUIT\r\n"}]}}}'
- '{services: {names: [{url: "dns://shop.example", server: ns.example, expect: [192.0.2.10, 192.0.2.11], only: true}, {url:
  "dns://shop.example", server: ns.example, type: MX, transport: tcp, answers: {any: ''mx\d\.shop'', none: old}}, {url: "dns://old.shop.example",
  server: ns.example, expect_rcode: NXDOMAIN}]}}'
- '{services: {orders: [''grpc://orders.example:50051'', {url: "grpcs://api.example/shop.Orders", token_file: orders_token}]}}'
- '{canary: {collectors: ["https://collector-1.example:8081", "https://collector-2.example:8081"], collector_token_file: /etc/fivenines/collector_token},
  cfa: {collector: ''https://collector-1.example:8081'', more_ledgers: ["https://collector-2.example:8081"]}}'
- '{canary: {jetstream: {servers: ["nats://nats.example:4222"], shards: 2}}, collector: {jetstream: {servers: ["nats://nats.example:4222"],
  shards: 2, mine: [0]}}}'
- '{backup: {to: /var/backups/fivenines, every: 24h, keep: 14}}'
- '{services: {shop: {url: ''https://${SHOP_HOST:-shop.example}/orders'', token: ''${SHOP_TOKEN}'', every: ''${SHOP_EVERY:-30s}''}},
  notify: [{slack: ''${SLACK_URL}''}]}'
- '{include: [services.d/*.yaml], defaults: {every: 30s}}'
- '{cfa: {console_url: ''https://example.com/uptime''}}'
- '{grafana: {url: "https://grafana.example.org", token_file: grafana_token}}'
- '{cfa: {destinations: [{kind: pagerduty, name: oncall, routing_key_file: /etc/fivenines/secrets/pagerduty, fallback: mail},
  {kind: slack, name: chat, url_file: /etc/fivenines/secrets/slack, severities: [page, ticket], group_seconds: 30}, {kind:
  smtp, name: mail, smtp: {host: mail.example, security: starttls, username: fivenines, password_file: /etc/fivenines/secrets/mail,
  sender: fivenines@example.org, recipients: [night-shift@example.org]}}], routes: [{scope: {service: [shop, payments]}, to:
  [oncall, chat]}, {severities: [ticket], to: [chat]}]}}'
- '{cfa: {collector: ''http://collector-1.example:8081'', pair: {name: a, peer: "http://cfa-b.example:8082", token_file: /etc/fivenines/secrets/pair}}}'
- '{services: {api: {clients: {log: pushed, total: ''host=~".+[.]api[.]example"'', part: host, part_pattern: ''([^.]+)\.api\.example''}}}}'
- '{gateway: {tokens_dir: /etc/fivenines/tokens, certificate_file: /etc/fivenines/certificate.pem, key_file: /etc/fivenines/certificate.pem}}'
- '{services: {api: {clients: {log: pushed, part: host}}}}'
- '{cfa: {mitigation: {mode: act, after_seconds: 3, most_per_hour: 3, zones_out_at_most: 1, undo_after_seconds: 30, hooks:
  [{name: shift-zone, on: zone, command: [/usr/local/bin/shift], timeout_seconds: 20}, {name: roll-back, on: version, url:
  "https://deploy.example/hooks/roll-back", token_file: /etc/fivenines/deploy, undo: false}]}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''traefik_entrypoint_requests_total{entrypoint="websecure"}'',
  bad: ''code=~"5..|499"'', excluded: ''code=~"4..|0", code!="499"''}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''caddy_http_request_duration_seconds_count{server="srv0",handler="reverse_proxy"}'',
  bad: ''code=~"5..|499"'', errors: ''caddy_http_request_errors_total{server="srv0",handler="reverse_proxy"}'', excluded:
  ''code=~"4..", code!="499"''}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''caddy_http_request_duration_seconds_count{server="srv0",handler="reverse_proxy"}'',
  bad: ''code=~"5..|499"'', excluded: ''code=~"4..", code!="499"''}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''haproxy_frontend_http_responses_total{proxy="api"}'', bad:
  ''code=~"5xx|other"'', excluded: ''code=~"1xx|4xx"''}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''envoy_http_downstream_rq_xx{envoy_http_conn_manager_prefix="ingress_http"}'',
  bad: ''envoy_response_code_class="5"'', errors: ''envoy_http_downstream_rq_rx_reset{envoy_http_conn_manager_prefix="ingress_http"}'',
  excluded: ''envoy_response_code_class=~"1|4"''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''istio_requests_total{reporter="destination",destination_service="api.shop.svc.cluster.local"}'',
  bad: [''response_code=~"5..|0"'', ''grpc_response_status=~"1|2|4|13|14|15"''], excluded: [''response_code=~"4.."'', ''grpc_response_status=~"3|[5-9]|10|11|12|16"'']}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''istio_requests_total{reporter="source",destination_service="api.shop.svc.cluster.local"}'',
  bad: [''response_code=~"5..|0"'', ''grpc_response_status=~"1|2|4|13|14|15"''], excluded: [''response_code=~"4.."'', ''grpc_response_status=~"3|[5-9]|10|11|12|16"'']}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''response_total{direction="inbound",target_port="8080",route_name!~"probe"}'',
  bad: [''classification="failure"'', ''status_code=~"5..|499"'', ''grpc_status=~"1|4|13|14|15"''], excluded: [''status_code=~"4..",
  status_code!="499"'', ''grpc_status=~"3|[5-9]|10|11|12|16"'']}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''response_total{direction="outbound",dst_service="api"}'',
  bad: [''classification="failure"'', ''status_code=~"5..|499"'', ''grpc_status=~"1|4|13|14|15"''], excluded: [''status_code=~"4..",
  status_code!="499"'', ''grpc_status=~"3|[5-9]|10|11|12|16"'']}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''nginx_ingress_controller_requests{ingress="api"}'', bad:
  ''status=~"5..|499"'', excluded: ''status=~"4..", status!="499"''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''http_server_requests_seconds_count{uri!~"/actuator.*"}'',
  bad: ''status=~"5..|UNKNOWN"'', excluded: ''status=~"4.."''}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''http_client_requests_seconds_count{client_name="api.example"}'',
  bad: ''status=~"5..|CLIENT_ERROR|IO_ERROR"'', excluded: ''status=~"4.."''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''http_requests_received_total{endpoint!~"/?(metrics|healthz?)"}'',
  bad: ''code=~"5..|499"'', excluded: ''code=~"4..", code!="499"''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''django_http_responses_total_by_status_view_method_total{view!~"prometheus-django-metrics|(.*[.:])?health(z|_?check.*)?"}'',
  bad: ''status=~"5..|499"'', excluded: ''status=~"4..", status!="499"''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''http_requests_total{handler!~"/metrics|/healthz?|/livez|/readyz?"}'',
  bad: ''status=~"5..|499"'', excluded: ''status=~"4..", status!="499"''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''http_request_duration_seconds_count{path!~"/metrics|/healthz?|/livez|/readyz?"}'',
  bad: ''status_code=~"5..|499"'', excluded: ''status_code=~"4..", status_code!="499"''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''grpc_server_handled_total{grpc_service!~"grpc[.](health|reflection)[.].*"}'',
  bad: ''grpc_code=~"(?i)Unknown|Internal|Unavailable|Unimplemented|Data_?Loss|Deadline_?Exceeded|Cancell?ed"'', excluded:
  ''grpc_code!~"(?i)OK|Unknown|Internal|Unavailable|Unimplemented|Data_?Loss|Deadline_?Exceeded|Cancell?ed"''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''grpc_server_call_duration_seconds_count{grpc_method!~"grpc[.](health|reflection)[.].*"}'',
  bad: ''grpc_status=~"(?i)Unknown|Internal|Unavailable|Unimplemented|Data_?Loss|Deadline_?Exceeded|Cancell?ed"'', excluded:
  ''grpc_status!~"(?i)OK|Unknown|Internal|Unavailable|Unimplemented|Data_?Loss|Deadline_?Exceeded|Cancell?ed"''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''http_server_request_duration_seconds_count{http_route!~"/metrics|/healthz?|/livez|/readyz?"}'',
  bad: [''http_response_status_code=~"5..|499"'', ''http_response_status_code=""'', ''error_type!=""''], excluded: ''http_response_status_code=~"4..",
  http_response_status_code!="499"''}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''http_client_request_duration_seconds_count{server_address="api.example"}'',
  bad: [''http_response_status_code=~"5..|499"'', ''http_response_status_code=""'', ''error_type!=""''], excluded: ''http_response_status_code=~"4..",
  http_response_status_code!="499"''}}}}'
- '{services: {api: {counters: {scrape: ''10.0.1.5:9090'', total: ''http_server_duration_milliseconds_count{http_route!~"/metrics|/healthz?|/livez|/readyz?"}'',
  bad: [''http_status_code=~"5..|499"'', ''http_status_code=""''], excluded: ''http_status_code=~"4..", http_status_code!="499"''}}}}'
- '{services: {api: {clients: {scrape: ''10.0.1.5:9090'', total: ''http_client_duration_milliseconds_count{net_peer_name="api.example"}'',
  bad: [''http_status_code=~"5..|499"'', ''http_status_code=""''], excluded: ''http_status_code=~"4..", http_status_code!="499"''}}}}'
- '{collector: {remote_write: [{name: prometheus, url: ''http://prometheus.example.org:9090/api/v1/write'', labels: {region:
  eu-west-1, job: fivenines}}]}}'
- '{services: {api: {checks: ''https://api.example/health'', counters: {scrape: "api.example:9090", total: api_requests_total,
  bad: ''code=~"5.."'', part: tenant}}}, report: [{to: boss@example.org}, {title: Acme, every: month, services: [api/acme],
  public: true, to: it@acme.example}]}'
- '{collector: {host: 0.0.0.0, token_file: /etc/fivenines/secrets/write_token, read_token_file: /etc/fivenines/secrets/read_token,
  tls_certificate_file: /etc/fivenines/tls/collector.crt, tls_key_file: /etc/fivenines/tls/collector.key, client_ca_file:
  /etc/fivenines/tls/ca.crt}, canary: {collectors: ["https://collector.example.org:8081"], collector_token_file: /etc/fivenines/secrets/write_token,
  collector_tls: {ca_file: /etc/fivenines/tls/ca.crt, certificate_file: /etc/fivenines/tls/canary.crt, key_file: /etc/fivenines/tls/canary.key}},
  cfa: {collector: ''https://collector.example.org:8081'', collector_token_file: /etc/fivenines/secrets/read_token, collector_tls:
  {ca_file: /etc/fivenines/tls/ca.crt, certificate_file: /etc/fivenines/tls/cfa.crt, key_file: /etc/fivenines/tls/cfa.key}}}'
- '{cfa: {objectives: {default: 0.9999, tables: {carts: 0.99999}, slow: {carts: {limit_ms: 20, objective: 0.99}}, openslo:
  [slo/orders.yaml]}}}'
- '{console: {private: true, login: {user_header: X-Forwarded-Email, groups_header: X-Forwarded-Groups, trusted_proxies: [127.0.0.1],
  operators: [on-call]}}}'
- '{services: {api: {counters: {scrape: ''https://api.example/metrics'', total: requests_total, bad: ''code="500"'', bearer_token_file:
  token, client_certificate_file: own.crt, client_key_file: own.key}}}}'
drills:
  drill: about expect faults figures name tables traffic
  drill.tables: mode:on_demand mode:provisioned name units
  drill.faults: at
  drill.faults.fault: canary endpoint from key kind:crash kind:partition kind:pause kind:power_off kind:version mode node
    operation:read operation:write partition probability rate region router seed status table to units version zone
  drill.faults.fault.to: role:canary role:node role:router zone
  drill.power_offs: for nodes_at_most of:node of:zone pause
  drill.traffic: keys rate table
  drill.figures: by combine:max combine:sum name per rate value
  drill.expect: blind_within clears_after clears_within durable failed_probes_at_most figures gate incident:any incident:none
    incidents mitigated must_not_fire pages_at_most recused region_loss tickets_at_most whole whole_within
  drill.expect.incident: category finding operations:read operations:write scope scope_or severity:page severity:ticket side:both
    side:server within
  drill.expect.must_not_fire: category finding scope severity:page severity:ticket severity:watch
  drill.expect.mitigated: hook within
  drill.expect.figures: at_least at_most from line name of:max of:min to
  drill.expect.region_loss: converged_within noticed_within
  bundled: bad-deployment-gated bad-deployment-rolled-back bit-rot cold-cache hot-partition-split power-off-random region-power-off
    zone-power-off zone-shifted-away
engine:
  GET /v1/services: group limit order q service state team
  GET /v1/services response: at counted_at incidents monitoring reading_past region services time_zone total
  GET /v1/services response.services: availability burn_rate downtime_allowed_seconds downtime_budget_remaining downtime_seconds
    estimated_downtime_seconds excluded_downtime_seconds failed_requests group has_only_failures has_uptime incidents kind
    name planned_downtime_seconds planned_seconds since source state team title traffic uptime uptime_estimated uptime_verdict
    watched_seconds watched_since
  GET /v1/services response.monitoring: is_overloaded reason recused sample_until state
  GET /v1/services/{name}: limit
  GET /v1/services/{name} response: at availability burn_rate checks counted_at downtime_allowed_seconds downtime_budget_remaining
    downtime_seconds estimated_downtime_seconds excluded_downtime_seconds failed_requests group has_only_failures has_uptime
    incidents kind long_gaps matrix name parts planned_downtime_seconds planned_seconds reading_past since source sources
    state team time_zone title traffic uptime uptime_estimated uptime_verdict watched_seconds watched_since
  GET /v1/services/{name} response.incidents: category id summary title
  GET /v1/services/{name} response.parts: scope vantage
  GET /v1/services/{name} response.checks: id locations
  GET /v1/services/{name} response.sources: downtime_seconds is_failing name refusals statuses stopped_since uptime warnings
    watched_seconds
  GET /v1/services/{name} response.sources.refusals: requests status
  GET /v1/services/{name}/parts: limit q
  GET /v1/services/{name}/parts response: at label parts problem service summary total
  GET /v1/services/{name}/parts response.parts: downtime_allowed_seconds downtime_budget_remaining downtime_seconds estimated_downtime_seconds
    excluded_downtime_seconds failed_requests has_only_failures label part planned_downtime_seconds planned_seconds requests
    service uptime uptime_estimated uptime_verdict watched_seconds
  GET /v1/services/{name}/part: part
  GET /v1/services/{name}/part response: at counted_at downtime_allowed_seconds downtime_budget_remaining downtime_seconds
    estimated_downtime_seconds excluded_downtime_seconds failed_requests has_only_failures label outages part planned_downtime_seconds
    planned_seconds requests service time_zone uptime uptime_estimated uptime_verdict watched_seconds
  GET /v1/services/{name}/part response.outages: downtime_seconds ended_at estimated_downtime_seconds failed_requests incident
    kind public_reason seen_by summary
  GET /v1/history: by end only range service source start
  GET /v1/history response: at ledgers_missing range services start
  GET /v1/history response.services.*: downtime_seconds incidents loading locations source sources uptime uptime_estimated
  GET /v1/history response.services.*.incidents: end id start
  GET /v1/groups: ''
  GET /v1/locations: ''
  GET /v1/locations response: at locations
  GET /v1/locations response.locations: checks joined name state:ok state:problem state:silent state:waiting version
  GET /v1/by-location: range service
  GET /v1/by-location response: at ledgers_missing loading locations range service start
  GET /v1/by-location response.locations: availability
  GET /v1/status: ''
  GET /v1/status response: at availability is_overloaded matrix reason recused region sample_until seen_late state time_zone
  GET /v1/status response.recused: host since zone
  GET /v1/status response.matrix: availability endpoint excluded operation unobserved verdict zone
  GET /v1/status response.seen_late: month outage_seen_after_seconds scope
  GET /v1/status response.seen_late.month: availability burn_rate excluded verdict
  GET /v1/availability: scope
  GET /v1/availability response: at availability
  GET /v1/status-page: configured page service
  GET /v1/status-page response: at combined contract_ended_on counted_at incidents incidents_total last_period maintenance
    method notices services services_total state:degraded state:disrupted state:maintenance state:no_data state:operational
    target time_zone title
  GET /v1/status-page response.services: availability days downtime_seconds estimated_downtime_seconds excluded_downtime_seconds
    exclusions group has_notice has_only_failures has_uptime limited_to:some_customers limited_to:some_requests meets_objective
    name outages period planned_downtime_seconds recorded_downtime state:degraded state:disrupted state:maintenance state:no_data
    state:operational title uptime uptime_estimated uptime_meets_objective watched_since
  GET /v1/status-page response.services.exclusions: downtime_seconds ended_at public_reason started_at
  GET /v1/status-page response.services.days: availability date downtime_seconds state:degraded state:disrupted state:maintenance
    state:no_data state:not_counted state:operational uptime
  GET /v1/status-page response.services.period: first_day last_day
  GET /v1/status-page response.services.outages: downtime_seconds ended_at is_recorded public_reason services started_at
  GET /v1/status-page response.incidents: id outages services started_at state:closed state:ongoing state:resolved updated_at
    updates
  GET /v1/status-page response.incidents.outages: downtime_seconds duration_seconds ended_at service started_at
  GET /v1/status-page response.incidents.updates: at text
  GET /v1/status-page response.maintenance: announced_at ends_at id message repeat services starts_at state:cancelled state:completed
    state:in_progress state:scheduled updated_at
  GET /v1/status-page response.notices: ended_at id posted_at services text
  GET /v1/status-page response.last_period: lines name reported_at target title
  GET /v1/status-page response.last_period.lines: downtime_seconds has_only_failures title uptime uptime_estimated verdict:met
    verdict:missed
  GET /v1/status-pages: ''
  GET /v1/status-pages response: pages
  GET /v1/status-pages response.pages: customer name services title url
  GET /v1/status-pages/for-update: incident to
  GET /v1/status-pages/for-update response: pages
  GET /v1/status-pages/for-notice: service
  GET /v1/status-pages/for-notice response: pages
  GET /v1/status-pages/for-maintenance: id
  GET /v1/status-pages/for-maintenance response: pages
  GET /v1/tables: limit order
  GET /v1/tables/{name}: ''
  GET /v1/gate: bake service since tolerance version
  GET /v1/gate response: at failure_share_below reason service version versions
  GET /v1/mitigations: ''
  GET /v1/incidents: limit q service since state
  GET /v1/incidents response: incidents total
  GET /v1/incidents/{id}: ''
  GET /v1/incidents/{id} response: affected blast_radius category:availability category:durability category:fire_drill category:latency
    category:monitoring checks closed_reason duration_seconds ended_at finding:durability finding:outage finding:slow finding:unknown
    id message reason scope servers services state:closed summary time_zone title
  POST /v1/incidents/{id}/acknowledge: ''
  POST /v1/incidents/{id}/acknowledge body: by services text
  POST /v1/incidents/{id}/acknowledge response: affected blast_radius category:availability category:durability category:fire_drill
    category:latency category:monitoring checks closed_reason duration_seconds ended_at finding:durability finding:outage
    finding:slow finding:unknown id message reason scope servers services state:closed summary time_zone title
  POST /v1/incidents/{id}/note: ''
  POST /v1/incidents/{id}/note body: by services text
  POST /v1/incidents/{id}/note response: affected blast_radius category:availability category:durability category:fire_drill
    category:latency category:monitoring checks closed_reason duration_seconds ended_at finding:durability finding:outage
    finding:slow finding:unknown id message reason scope servers services state:closed summary time_zone title
  POST /v1/incidents/{id}/resolve: ''
  POST /v1/incidents/{id}/resolve body: by services text
  POST /v1/incidents/{id}/resolve response: affected blast_radius category:availability category:durability category:fire_drill
    category:latency category:monitoring checks closed_reason duration_seconds ended_at finding:durability finding:outage
    finding:slow finding:unknown id message reason scope servers services state:closed summary time_zone title
  POST /v1/incidents/{id}/publish: ''
  POST /v1/incidents/{id}/publish body: by text to
  POST /v1/incidents/{id}/publish response: affected blast_radius category:availability category:durability category:fire_drill
    category:latency category:monitoring checks closed_reason duration_seconds ended_at finding:durability finding:outage
    finding:slow finding:unknown id message reason scope servers services state:closed summary time_zone title
  POST /v1/incidents/{id}/retract: ''
  POST /v1/incidents/{id}/retract body: by services text update
  POST /v1/incidents/{id}/retract response: affected blast_radius category:availability category:durability category:fire_drill
    category:latency category:monitoring checks closed_reason duration_seconds ended_at finding:durability finding:outage
    finding:slow finding:unknown id message reason scope servers services state:closed summary time_zone title
  GET /v1/outages: period service since
  GET /v1/outages response: downtime_seconds exclusions outages recorded service since time_zone
  GET /v1/outages response.outages: downtime_seconds ended_at estimated_downtime_seconds excluded_downtime_seconds failed_requests
    id incident kind parts planned_downtime_seconds public_reason seen_by summary
  GET /v1/outages response.exclusions: at by incident public_reason reason service
  GET /v1/outages response.recorded: at by end id kind:downtime kind:explanation kind:idle public_reason reason service start
  GET /v1/outages/{id}: ''
  GET /v1/outages/{id} response: downtime_seconds exclusions outages recorded service since time_zone
  GET /v1/incidents/{id}/exclusions: ''
  GET /v1/incidents/{id}/exclusions response: exclusions
  GET /v1/incidents/{id}/exclusions/preview: service
  GET /v1/incidents/{id}/exclusions/preview response: changes
  POST /v1/incidents/{id}/exclude: ''
  POST /v1/incidents/{id}/exclude body: by public_reason reason services
  POST /v1/incidents/{id}/exclude response: exclusions
  POST /v1/incidents/{id}/include: ''
  POST /v1/incidents/{id}/include body: by services text
  POST /v1/incidents/{id}/include response: exclusions
  GET /v1/recorded-times: service
  GET /v1/recorded-times response: recorded
  POST /v1/recorded-times: ''
  POST /v1/recorded-times body: by end kind:downtime kind:explanation kind:idle own_times public_reason reason services start
  POST /v1/recorded-times response: recorded
  GET /v1/recorded-times/preview: end service start
  GET /v1/recorded-times/preview response: changes
  GET /v1/recorded-times/preview response.changes: customer members period service was_sent
  GET /v1/recorded-times/choices: end service start
  GET /v1/recorded-times/choices response: services
  DELETE /v1/recorded-times/{id}: by service
  DELETE /v1/recorded-times/{id} response: recorded
  GET /v1/recorded-times/{id}/preview: service
  GET /v1/recorded-times/{id}/preview response: changes
  GET /v1/silences: state
  GET /v1/silences response: maintenance notices
  POST /v1/silences: ''
  POST /v1/silences body: by ends_at exclude for_seconds id public_message repeat:daily repeat:weekdays repeat:weekly scope
    starts_at time_zone
  POST /v1/silences response: ends_at exclude id kind public_message repeat revision scope starts_at time_zone
  DELETE /v1/silences/{id}: by
  DELETE /v1/silences/{id} response: ends_at exclude id kind public_message repeat revision scope starts_at time_zone
  GET /v1/maintenance: state
  GET /v1/maintenance response: maintenance notices
  POST /v1/maintenance: ''
  POST /v1/maintenance body: by ends_at exclude for_seconds id public_message repeat:daily repeat:weekdays repeat:weekly scope
    starts_at time_zone
  POST /v1/maintenance response: ends_at exclude id kind public_message repeat revision scope starts_at time_zone
  DELETE /v1/maintenance/{id}: by
  DELETE /v1/maintenance/{id} response: ends_at exclude id kind public_message repeat revision scope starts_at time_zone
  GET /v1/notices: state
  GET /v1/notices response: maintenance notices
  POST /v1/notices: ''
  POST /v1/notices body: by services text
  POST /v1/notices response: ended_at id posted_at services text
  DELETE /v1/notices/{id}: by
  DELETE /v1/notices/{id} response: ended_at id posted_at services text
  GET /v1/actions: since
  GET /v1/pages: since
  GET /v1/pages response: pages
  GET /v1/pages response.pages: at destination incident last_error n
  GET /v1/fire-drills: ''
  POST /v1/fire-drills: ''
  POST /v1/fire-drills body: by
  POST /v1/fire-drills response: affected blast_radius category:availability category:durability category:fire_drill category:latency
    category:monitoring checks closed_reason finding:durability finding:outage finding:slow finding:unknown id reason scope
    servers services state:closed summary
  POST /v1/fire-drills response.servers: verdict:ok verdict:silent verdict:unknown
  POST /v1/fire-drills response.blast_radius: tables
  POST /v1/fire-drills response.affected: budget_burned checks downtime_seconds failing locations note reason scope service
    since state:failing state:recovered status summary traffic
  POST /v1/fire-drills response.affected.traffic: further_routes is_limited_to_parts is_over is_standing lost_writers missing_share
    newer_version part_count refusal requests since sources status stop_kind:crash stop_kind:lost_writer stop_kind:refusal
    stop_kind:stop stopped_per_minute version worst_parts zone
  POST /v1/fire-drills response.affected.traffic.sources: downtime_seconds name share
  POST /v1/subscriptions/request: ''
  POST /v1/subscriptions/request body: page
  POST /v1/subscriptions/confirm: ''
  POST /v1/subscriptions/confirm body: page
  POST /v1/subscriptions/cancel: ''
  POST /v1/subscriptions/cancel body: page
  GET /v1/subscribers: page
  POST /v1/subscribers/remove: ''
  POST /v1/subscribers/remove body: page
  GET /v1/users: ''
  POST /v1/users: ''
  POST /v1/users body: name
  POST /v1/users response: name url
  DELETE /v1/users/{name}: ''
  DELETE /v1/users/{name} response: name
  POST /v1/sign-in: ''
  POST /v1/sign-in body: confirm link
  GET /v1/session: ''
  GET /v1/session response: name
  DELETE /v1/session: ''
  POST /v1/acknowledge: ''
  POST /v1/acknowledge body: confirm link
  POST /v1/acknowledge response: incident title
  GET /v1/reports: ''
  GET /v1/reports/{period}/{file}: ''
  GET /v1/report: group service week
  GET /v1/report/scheduled/{id}: week
  GET /v1/report/this-week: group team
  GET /v1/report/last-week: group team
  GET /v1/report/incidents: since
  GET /v1/customers: period wait
  GET /v1/customers response: cannot_store customers digest drafts period reading_past time_zone
  GET /v1/customers response.customers: credit_differs end lines name period sla start state:cancelled state:changed target
    time_zone title to
  GET /v1/customers response.customers.lines: credit_days credit_is_minimum credit_percent credit_rests_on_estimate downtime_allowed_seconds
    downtime_seconds estimated_downtime_seconds excluded_downtime_seconds failed_requests has_only_failures long_gaps members
    planned_downtime_seconds requests service uptime uptime_estimated uptime_verdict:met uptime_verdict:missed watched_seconds
  GET /v1/customers response.customers.lines.members: downtime_seconds estimated_downtime_seconds excluded_downtime_seconds
    failed_requests has_only_failures long_gaps planned_downtime_seconds requests service uptime uptime_estimated watched_seconds
  GET /v1/customers/export: period
  GET /v1/customers/report: customer period version
  POST /v1/customers/send: ''
  POST /v1/customers/send body: by customers digest period
  POST /v1/customers/cancel: ''
  POST /v1/customers/cancel body: by customers digest period
  POST /v1/customers/cancel response: cancelled
  POST /v1/ping: ''
  POST /v1/ping body: method
  POST /v1/ping response: service
  GET /ready: ''
  GET /ready response: reason
  GET /metrics: ''
json:
  fivenines status --json: at availability by_location is_overloaded matrix reason recused region sample_until seen_late state
    time_zone
  fivenines status --json.matrix: availability endpoint excluded operation unobserved verdict zone
  fivenines status --json.availability: month outage_seen_after_seconds scope
  fivenines status --json.availability.scope: endpoint operation region service
  fivenines status --json.availability.month: availability burn_rate excluded verdict
  fivenines status --json.by_location: at ledgers_missing loading locations range service start
  fivenines status --json.by_location.locations: availability
  fivenines status shop.example.org --json: at availability burn_rate by_location checks counted_at downtime_allowed_seconds
    downtime_budget_remaining downtime_seconds estimated_downtime_seconds excluded_downtime_seconds failed_requests group
    has_only_failures has_uptime incidents kind long_gaps matrix name parts planned_downtime_seconds planned_seconds reading_past
    since source sources state team time_zone title traffic uptime uptime_estimated uptime_verdict watched_seconds watched_since
  fivenines status shop.example.org --json.parts: scope vantage
  fivenines status shop.example.org --json.parts.scope: endpoint
  fivenines status shop.example.org --json.checks: id locations
  fivenines incidents --state all --service shop.example.org --json: affected blast_radius category checks closed_reason duration_seconds
    ended_at finding id reason scope servers services state summary time_zone title
  fivenines incidents --state all --service shop.example.org --json.affected: budget_burned checks downtime_seconds failing
    locations note reason scope service since state status summary traffic
  fivenines customers --month 2026-W52 --json: cannot_store customers digest drafts period reading_past time_zone
  fivenines customers --month 2026-W52 --json.customers: credit_differs end lines name period sla start state target time_zone
    title to
  fivenines customers --month 2026-W52 --json.customers.lines: credit_days credit_is_minimum credit_percent credit_rests_on_estimate
    downtime_allowed_seconds downtime_seconds estimated_downtime_seconds excluded_downtime_seconds failed_requests has_only_failures
    long_gaps members planned_downtime_seconds requests service uptime uptime_estimated uptime_verdict watched_seconds
  fivenines customers --month 2026-W52 --json.customers.lines.members: downtime_seconds estimated_downtime_seconds excluded_downtime_seconds
    failed_requests has_only_failures long_gaps planned_downtime_seconds requests service uptime uptime_estimated watched_seconds
  fivenines downtime list --json: at by end id kind public_reason reason service start
  fivenines silence list --json: ends_at exclude id kind public_message repeat revision scope starts_at time_zone
  fivenines silence list --json.scope: service
  fivenines config check --json: checks status_pages warnings
  console /status/summary.json: at counted_at incidents incidents_total maintenance notices services services_total state
    target time_zone title
  console /status/summary.json.services: availability days downtime_seconds estimated_downtime_seconds excluded_downtime_seconds
    exclusions group has_notice has_only_failures has_uptime limited_to meets_objective name planned_downtime_seconds recorded_downtime
    state title uptime uptime_estimated uptime_meets_objective watched_since
  console /status/summary.json.services.recorded_downtime: downtime_seconds ended_at public_reason started_at
  console /status/summary.json.services.days: availability date downtime_seconds state uptime
  collector /v1/targets: at servers statuses target up warnings zone
  collector /v1/intervals: excluded latency recused start version
  webhook: alerts commonAnnotations commonLabels externalURL groupKey groupLabels incident notice notify receiver status truncatedAlerts
    version
  webhook.incident: affected blast_radius category checks closed_reason duration_seconds ended_at finding id reason scope
    servers services state summary time_zone title
  webhook.incident.servers: verdict
  webhook.incident.blast_radius: tables
  webhook.groupLabels: alertname incident
  webhook.commonLabels: alertname incident operations region service severity side table
  webhook.commonAnnotations: description reason summary title
  webhook.alerts: annotations endsAt fingerprint generatorURL labels startsAt status
metrics:
  fivenines_build_info: version
  fivenines_config_last_reload_successful: ''
  collector_batches_total: result
  collector_refused_total: reason
  collector_readings_total: ''
  collector_commit_seconds: le
  collector_commit_batches: le
  collector_feed_newest_cursor: ''
  collector_feed_lag_entries: ''
  collector_feed_lag_seconds: ''
  collector_clock_held_seconds: ''
  collector_ledger_writable: ''
  collector_intervals_sealed_total: ''
  collector_history_written_total: ''
  collector_history_problems_total: ''
  collector_answers_total: route status
  collector_connections_refused_total: ''
  collector_joins_total: ''
  collector_scrape_up: ''
  collector_scrapes_total: ''
  collector_scrape_samples_skipped_total: ''
  collector_scrape_parts_overflowed: ''
  collector_confirm_asks_total: result
  collector_customers_csm_events_total: level
  collector_customers_csm_ignored_total: reason
  collector_customers_csm_dropped_total: ''
  collector_customers_csm_listening: ''
  collector_customers_csm_lost_readings_total: ''
  collector_customers_overflowed: ''
  collector_customers_failures_unkept_total: ''
  collector_customers_points_total: ''
  collector_customers_refused_total: ''
  collector_counters_bodies_total: result
  collector_counters_refused_total: reason
  collector_counters_samples_total: ''
  collector_counters_intervals_sealed_total: ''
  collector_counters_commit_seconds: le
  collector_counters_series: ''
  collector_counters_open_intervals: ''
  collector_counters_log_bytes: ''
  collector_counters_feed_newest_cursor: ''
  collector_counters_missing_batches: ''
  collector_counters_dropped: ''
  collector_counters_writable: ''
  canary_probe_attempts_total: connection endpoint operation outcome recused table vantage zone
  canary_probe_duration_seconds: connection endpoint le operation recused table vantage zone
  server_requests_total: connection endpoint operation outcome recused table vantage zone
  canary_probe_unobserved_total: connection endpoint operation reason vantage zone
  collector_merged_overflow_total: ''
  cfa_window_good: scope scope_kind side window
  cfa_window_bad: scope scope_kind side window
  cfa_availability_ratio: scope scope_kind side window
  cfa_burn_rate: scope scope_kind side window
  cfa_error_budget_remaining_ratio: scope scope_kind side window
  cfa_recused: ''
  cfa_objective_ratio: ''
  cfa_incidents_open: severity
  cfa_pages_total: event
  cfa_outbox_pending: ''
  cfa_deliveries_total: destination outcome
  cfa_refused_total: ''
  cfa_feed_lag_seconds: ''
  cfa_feed_of_collector_up: collector
  cfa_feed_up: ''
  cfa_feed_cursor: ''
  cfa_feed_gaps_total: ''
  cfa_feed_entries_total: ''
  cfa_step_seconds_total: ''
  cfa_cells_answered: ''
  cfa_cells_expected: ''
  cfa_false_pages_per_year: ''
  cfa_time_to_page_seconds: ''
  cfa_time_to_page_month_seconds: quantile
  cfa_destination_broken: destination
  cfa_page_waits_seconds: destination
  cfa_second_route_notices_total: origin
  cfa_active: ''
  cfa_task_failures_total: task
  cfa_task_ill: task
  cfa_subscribers: ''
  cfa_subscriber_mailings_pending: ''
  cfa_subscriber_mails_total: result
  cfa_customer_reports_pending: ''
  cfa_customer_mails_total: result
  cfa_matrix_attempts: connection endpoint operation result zone
  cfa_matrix_availability_ratio: connection endpoint operation zone
  cfa_matrix_latency_seconds: connection endpoint operation quantile zone
  cfa_services: state
  cfa_service_state: service
  cfa_service_group_info: group service
  cfa_service_state_since_timestamp_seconds: service
  cfa_service_objective_ratio: service
  cfa_service_downtime_seconds: service
  cfa_service_downtime_allowed_seconds: service
  cfa_service_downtime_budget_remaining_ratio: service
  cfa_service_error_budget_remaining_ratio: service
  cfa_service_pending_seconds: ''
  cfa_service_burn_rate: service
  cfa_service_budget_gone_timestamp_seconds: ''
  cfa_service_uptime_ratio: service window
  cfa_service_uptime_verdict: service
  cfa_service_uptime_estimated: ''
  cfa_service_source_uptime_ratio: service source window
  cfa_job_last_ping_timestamp_seconds: ''
  cfa_job_last_success_timestamp_seconds: ''
  cfa_job_next_due_timestamp_seconds: ''
  cfa_job_last_run_seconds: ''
  cfa_service_page_after_seconds: reason service
  cfa_service_blips: service
  cfa_service_availability_ratio: service window
  cfa_service_attempts: result service
  cfa_service_slow_limit_seconds: service
  cfa_service_incident_start_timestamp_seconds: ''
  cfa_location_state: location
  cfa_location_last_seen_timestamp_seconds: location
  cfa_location_checks: location
  cfa_location_assigned_checks: location
  cfa_location_up_to_date: location
  cfa_location_clock_offset_seconds: location
  cfa_checks_unwatched: ''
  cfa_location_availability_ratio: location
  cfa_location_latency_seconds: location quantile
  console_requests_total: status
  console_refused_total: ''
  canary_sdk_calls_total: ''
  canary_probe_lateness_seconds: le
  canary_confirm_probes_total: ''
  canary_confirm_asks_total: result
  canary_unobserved_probes_total: ''
  canary_partitions_covered: ''
  canary_quarantined_places: host
  canary_queue_length: host
  canary_batches_in_doubt: host
  canary_recused: host
  canary_loop_lag_seconds: ''
  canary_freshness_seconds: ''
  canary_admin_refused_total: ''
paths:
  collector: /metrics /ready /v1/availability /v1/counters /v1/counters/feed /v1/counters/intervals /v1/counters/senders /v1/counters/series
    /v1/counters/totals /v1/exclusions /v1/failures /v1/health_spans /v1/intervals /v1/logs/SERVICE /v1/logs/api /v1/otlp/v1/metrics
    /v1/targets /v1/troubles /v1/unobserved /v1/write
  console: /ack/LINK /api/health /api/incidents /api/pages /api/status /customers /customers/downtime /customers/export /customers/report
    /incidents /incidents/ID /internal/status /live /locations /maintenance /metrics /monitoring /outages /ping/TOKEN /ping/TOKEN/EXIT_STATUS
    /ping/TOKEN/fail /ping/TOKEN/log /ping/TOKEN/start /publishing /reports /reports/2026-W51 /reports/last-week /reports/this-week
    /scopes /services/NAME /services/NAME/part /services/NAME/parts /signin/LINK /status /status/badges/SERVICE/state.svg
    /status/feed.atom /status/for/NAME /status/for/acme-7f3k9q2xw5hd /status/logo /status/subscribe /status/summary.json /token
  canary: /echo /faults /faults/ID /metrics /ready
names:
  further metrics: canary_probe_calls_total cfa_fire_drill_began_at_seconds cfa_fire_drill_in_time cfa_fire_drill_seconds
    cfa_follower_lag_seconds cfa_heartbeat_age_seconds cfa_heartbeats_total cfa_service_parts_missed cfa_service_parts_timestamp_seconds
    cfa_service_full_budget_failures cfa_service_full_budget_gone_timestamp_seconds cfa_service_full_budget_remaining_ratio
    cfa_tables_checkpoint_failures_total cfa_tables_checkpoint_seconds cfa_tables_counters_total cfa_tables_entries_total
    cfa_tables_feed_lag_seconds cfa_tables_feed_up cfa_tables_gaps_total cfa_tables_hot_rows cfa_tables_judged cfa_tables_last_tick_cpu_seconds
    cfa_tables_memory_bytes cfa_tables_tick_cpu_seconds_total cfa_tables_ticks_total cfa_tables_verdict cfa_takeovers_total
    cfa_worst_part_downtime_seconds cfa_worst_part_uptime_ratio cfa_worst_part_uptime_verdict customer_attempts_total customer_calls_total
    store_admission_grants_total store_archive_gap_total store_archive_oldest_unarchived_age_seconds store_archive_segments_total
    store_archive_stopped store_archive_unarchived_bytes store_archive_verify_mismatch_total store_build_info store_corrupt_items_total
    store_degraded_seconds store_dns_answers_total store_dns_refused_total store_elections_total store_groups_by_state store_log_healed_seconds
    store_member_changes_total store_memds_batches_total store_memds_lookups_total store_rebuilt_seconds store_redirects_total
    store_refused_total store_region_scrub_age_seconds store_region_scrub_mismatch_total store_region_scrub_repaired_total
    store_replica_applied_lsn store_replica_lag_entries store_replica_requests_total store_replication_backlog_items store_replication_lag_seconds
    store_request_duration_seconds store_requests_total store_scrub_coverage_age_seconds store_scrub_index_repaired_total
    store_scrub_mismatch_total store_scrub_repaired_total store_scrub_seconds store_scrub_undecided_total store_snapshots_total
    store_split_decisions_total store_splits_total store_throttles_total store_wal_budget_ratio store_wal_fsync_seconds
  alerts: CustomerReportsWaiting FireDrill FireDrillLate FiveninesZoneUnobserved MonitorInTrouble
  paths of the store: /faults /ready /requests /scrub /scrub/regions /state /withdrawn
python: |
  from canary.probes.python import ProbeContext, ProbeFailed
  from collector.bulk.sender import CounterSender
  from collector.column_batch import decode_counter_feed
  from collector.customers.botocore_hook import watch
  from collector.observation import OperationClass, Vantage
  from collector.series import Series
  from fivenines import analysis

  context = ProbeContext(name="queue", host="az1-canary-1", zone="az1", deadline=1.0, options={})
  context.name, context.host, context.zone, context.deadline, context.options
  assert isinstance(ProbeFailed("501 orders are waiting"), Exception)
  accepts(watch, None, customer="orders-service", collector="http://collector:8081", token="token", zone="az1")

  sender = CounterSender("http://127.0.0.1:8081", host="lb-7", zone="az1", token=None)
  orders = Series(vantage=Vantage.CUSTOMER, host="shop", zone="az1", operation=OperationClass.WRITE, table="orders")
  number = sender.outgoing.number(orders)
  sender.outgoing.add("success", number, 12)
  sender.outgoing.add("timeout", number)
  sender.outgoing.add_columns("success", array([number]), array([1]))
  sender.__aenter__, sender.__aexit__, sender.flush
  accepts(sender.run, every_seconds=10)

  accepts(analysis.from_config)
  accepts(analysis.from_config, "fivenines.yaml")
  accepts(analysis.from_files, ".fivenines", config="fivenines.yaml")
  accepts(analysis.from_collector, "http://a:8081", engine="http://a:8082", token_file="token", config="fivenines.yaml")
  data = analysis.Dataset
  accepts(data.uptime, data, "2026-11", every="week")
  accepts(data.parts, data, "2026-W47")
  accepts(data.customers, data, "2026-11")
  accepts(data.downtime, data, "2026-W47")
  accepts(data.proof, data, "acme", "2026-11")
  accepts(data.availability, data, "2026-11", by=["service", "check", "location"], every="day")
  accepts(data.intervals, data, start="2026-11-16 08:00", end="2026-11-16 12:00")
  accepts(data.incidents, data)
