"""The table of the programs whose counters ``watch`` knows. ``docs/reference/programs.md`` is generated from it (pure).

Of several rows for one counter, the first that applies is taken. :class:`~fivenines.guessing.program.Program` explains
the fields of a row.
"""

from dataclasses import replace

from collector.scrape.counter_doubts import CADDY_ERRORS
from collector.scrape.websockets import RESETS
from fivenines.guessing.program import Failures, Metrics, Program, grpc_codes, http_codes, requests_in

_CADDY_RESPONSES = "caddy_http_request_duration_seconds_count"
_CADDY_REQUESTS = "caddy_http_requests_total"
_CADDY_SINCE_2_9 = "caddy_config_last_reload_successful"

# Pieces of ``cannot_see``, the text that tells the user what a program's counter misses.
LATE_RESPONSE = "a caller that gives up, because the late response counts; and requests that never arrive"
UNREPORTED_BY_CALLERS = "timeouts and refused connections with Python's httpx and urllib3"
_NEVER_ARRIVE = "requests that never arrive"
_WHY_A_CALLER_LEFT = "why a caller left, so a request that a browser cancels counts as failed"
_GRPC_ERRORS = "errors of gRPC, which come with the status 200"


def _is_caddy_before_2_8(metrics: Metrics) -> bool:
    """Return whether Caddy's own errors are missing from its responses. Its page does not give its version."""
    if errors := requests_in(metrics.get(CADDY_ERRORS, ())):
        # Before 2.8, an error is a request without a response. From 2.8 on, it has one. The majority decides.
        without_response = requests_in(metrics.get(_CADDY_REQUESTS, ())) - requests_in(metrics[_CADDY_RESPONSES])
        return without_response > errors / 2
    # Without any errors to go by, Caddy is taken to be old unless it has a label or a metric of a later version.
    has_hosts = any("host" in labels for labels, _ in metrics[_CADDY_RESPONSES])
    return not has_hosts and not metrics.get(_CADDY_SINCE_2_9)


def _has_handlers(metrics: Metrics) -> bool:
    """Return whether ``http_requests_total``, which many programs have, is that of FastAPI's instrumentator."""
    return all("handler" in labels for labels, _ in metrics["http_requests_total"])


def _has_classification(metrics: Metrics) -> bool:
    """Return whether ``response_total``, which any program could have, is Linkerd's."""
    return all("classification" in labels for labels, _ in metrics["response_total"])


_CADDY = Program(
    name="Caddy",
    counters=(_CADDY_RESPONSES,),
    failures=http_codes("code"),
    side=None,
    only='handler!="metrics"',
    service_labels=("server", "handler"),
    innermost='handler="reverse_proxy"',
    prefix="caddy_",
    set_up="Set the global option `metrics`, which is inside `servers` before 2.9. The page is on the admin port, 2019.",
    tenant="in `host`, with the option `per_host`",
    cannot_see=f"a caller that gives up, which counts as 200; and {_GRPC_ERRORS}",
    is_tried=True,
)
_ISTIO = Program(
    name="Istio, at the servers",
    counters=("istio_requests_total",),
    failures=Failures(
        "response_code",
        ('response_code=~"5..|0"', 'grpc_response_status=~"1|2|4|13|14|15"'),
        ('response_code=~"4.."', 'grpc_response_status=~"3|[5-9]|10|11|12|16"'),
    ),
    only='reporter!="source"',
    service_labels=("reporter", "destination_service"),
    prefix="istio_",
    set_up="In place of `scrape`, name the `prometheus` that scrapes the mesh.",
    tenant="in a label that you add with the Telemetry API",
    cannot_see=f"{_WHY_A_CALLER_LEFT}; and {_NEVER_ARRIVE}",
)
_LINKERD = Program(
    name="Linkerd, at the servers",
    counters=("response_total",),
    failures=Failures(
        "status_code",
        # The statuses are named too, because its histogram has no classification.
        # gRPC's 2 is left to the classification: a cancelled stream and any gRPC-Web call get it too, as successes.
        ('classification="failure"', 'status_code=~"5..|499"', 'grpc_status=~"1|4|13|14|15"'),
        ('status_code=~"4..", status_code!="499"', 'grpc_status=~"3|[5-9]|10|11|12|16"'),
    ),
    only='direction="inbound", target_port!="4191"',  # the proxy counts the requests to its own admin port too
    service_labels=("direction", "deployment", "statefulset", "target_port"),
    route_labels=("route_name",),
    own_routes="probe",
    applies=_has_classification,
    prefix="proxy_build_info",
    set_up=(
        "The page is on port 4191 of each pod. For `slow`, add `duration: response_latency_ms`, which is the time "
        "until a response's body begins, and includes gRPC's errors."
    ),
    tenant="in no label",
    cannot_see=f"a caller that gives up, which is no failure; and {_NEVER_ARRIVE}",
)
_OTEL_SERVER = Program(
    name="OpenTelemetry or ASP.NET Core, at the servers",
    counters=("http_server_request_duration_seconds_count", "http_server_request_duration_count"),
    failures=http_codes("http_response_status_code", 'http_response_status_code=""', 'error_type!=""'),
    route_labels=("http_route",),
    set_up="Use OpenTelemetry's Prometheus exporter.",
    cannot_see=f"a caller that gives up, except in ASP.NET; {_GRPC_ERRORS}; and {_NEVER_ARRIVE}",
)
_OTEL_CLIENT = replace(
    _OTEL_SERVER,
    name="OpenTelemetry, at the callers",
    counters=("http_client_request_duration_seconds_count", "http_client_request_duration_count"),
    side="clients",
    service_labels=("server_address",),  # not the port, which a failed connection may lack
    route_labels=(),
    cannot_see=UNREPORTED_BY_CALLERS,
)
_OLDER_OTEL_FAILURES = http_codes("http_status_code", 'http_status_code=""')
_GRPC = Program(
    name="gRPC",
    counters=("grpc_server_handled_total",),
    failures=grpc_codes("grpc_code"),
    route_labels=("grpc_service",),
    own_routes="grpc[.](health|reflection)[.].*",
    prefix="grpc_server_",
    set_up="Add the Prometheus interceptor of your language to the server.",
    cannot_see="a call whose handler never returns, and calls that never arrive",
    is_tried=True,
)

PROGRAMS = (
    Program(
        name="Traefik",
        counters=("traefik_entrypoint_requests_total",),
        # A connection that was taken over, as for a WebSocket, may have the status 0.
        failures=http_codes("code")._replace(excluded=('code=~"4..|0", code!="499"',)),
        side=None,
        service_labels=("entrypoint",),
        prefix="traefik_",
        set_up=(
            "Start it with `--metrics.prometheus=true`. It needs a request that is no gRPC call. With the provider's "
            "option `allowEmptyServices`, an unhealthy container or a Kubernetes service without pods gets a 503. "
            "A stopped container still gets a 404, which only the JSON access log can count as failed."
        ),
        tenant="in a header that you name in `metrics.prometheus.headerLabels`",
        cannot_see=(
            "a dead or unhealthy container, which loses its router, so that its requests get a 404 like a scanner's "
            "(set `allowEmptyServices`, or count the JSON access log); which of an entry point's services a request "
            "was for; and failed gRPC calls, which count as good"
        ),
        is_tried=True,
    ),
    replace(
        _CADDY,
        name="Caddy before 2.8",
        errors=CADDY_ERRORS,
        applies=_is_caddy_before_2_8,
        prefix="",
        set_up="Set `metrics` in the global option `servers`. From 2.8 on, remove `errors`, or a 502 counts twice.",
        tenant="only in its access log",
        cannot_see=(
            f"a caller that gives up, which counts as 200; {_GRPC_ERRORS}; "
            "and the status of its own errors, so a 404 of `file_server` counts as failed"
        ),
    ),
    _CADDY,
    Program(
        name="HAProxy",
        counters=("haproxy_frontend_http_responses_total",),
        also_right=("haproxy_backend_http_responses_total",),
        # "other" means that no status was sent. Over HTTP/2, it is the only sign of a hang that callers give up on.
        failures=Failures("code", ('code=~"5xx|other"',), ('code=~"1xx|4xx"',)),
        side=None,
        service_labels=("proxy",),
        prefix="haproxy_",
        set_up=(
            "Give a frontend named `metrics` the line `http-request use-service prometheus-exporter`. "
            "Give the service's frontend a `default_backend`, if only one with `http-request return status 404`."
        ),
        tenant="only in its access log",
        cannot_see=(
            "a caller that gives up over HTTP/1 before `timeout server`, because the late response or a 4xx counts; "
            "why a caller left over HTTP/2, so a request that a browser cancels counts as failed (its access log shows "
            "how soon); that `reject`, `silent-drop` and `tarpit` are meant, so they count as failed, unlike `deny`; "
            f"{_GRPC_ERRORS}; "
            "and whether a 503 was for an unknown host, so without a `default_backend` scanners count as failed"
        ),
        is_tried=True,
    ),
    Program(
        name="Envoy",
        counters=("envoy_http_downstream_rq_xx",),
        failures=Failures(
            "envoy_response_code_class", ('envoy_response_code_class="5"',), ('envoy_response_code_class=~"1|4"',)
        ),
        errors=RESETS,
        side=None,
        service_labels=("envoy_http_conn_manager_prefix",),
        prefix="envoy_",
        set_up=(
            "The page is `/stats/prometheus` on the admin port. If you filter its metrics, keep "
            "`envoy_http_downstream_cx_upgrades_total` and `…_active`, or each WebSocket counts as failed."
        ),
        tenant="only in its access log",
        cannot_see=(
            "failed gRPC calls, which count as good even if the service is dead (its access log shows that); "
            f"and {_WHY_A_CALLER_LEFT} (its access log shows how soon), "
            "and a download or event stream that it breaks off counts as good and as failed"
        ),
    ),
    _ISTIO,
    replace(
        _ISTIO,
        name="Istio, at the callers",
        side="clients",
        only='reporter="source"',
        cannot_see=f"{_WHY_A_CALLER_LEFT}; and callers outside the mesh",
    ),
    _LINKERD,
    replace(
        _LINKERD,
        name="Linkerd, at the callers",
        side="clients",
        only='direction="outbound", dst_service!=""',
        service_labels=("direction", "dst_namespace", "dst_service"),
        route_labels=(),
        set_up="In place of `scrape`, name the `prometheus` that scrapes the mesh.",
        cannot_see=(
            "a caller that gives up, which is no failure; calls while the service has no ready pod; "
            "and callers outside the mesh"
        ),
    ),
    Program(
        name="ingress-nginx",
        counters=("nginx_ingress_controller_requests",),
        failures=http_codes("status"),
        side=None,
        service_labels=("namespace", "exported_namespace", "ingress"),
        prefix="nginx_ingress_",
        set_up=(
            "Start it with `--enable-metrics=true`. If an Ingress has a wildcard host or none, add "
            "`--metrics-per-undefined-host=true`. The page is on port 10254."
        ),
        tenant="in `host`",
        cannot_see=(
            "requests for a wildcard host or one that no Ingress names, unless it runs with "
            f"`--metrics-per-undefined-host=true`; and {_GRPC_ERRORS}"
        ),
    ),
    Program(
        name="Spring Boot, at the servers",
        counters=("http_server_requests_seconds_count",),
        failures=Failures("status", ('status=~"5..|UNKNOWN"',), ('status=~"4.."',)),
        route_labels=("uri",),
        own_routes="/actuator.*",
        set_up="Add Actuator and `micrometer-registry-prometheus`, and expose the page `/actuator/prometheus`.",
        cannot_see="a caller that gives up, except in WebFlux; and requests that never arrive",
    ),
    Program(
        name="Spring Boot, at the callers",
        counters=("http_client_requests_seconds_count",),
        # As a status, CLIENT_ERROR means that no response came.
        failures=Failures("status", ('status=~"5..|CLIENT_ERROR|IO_ERROR"',), ('status=~"4.."',)),
        side="clients",
        service_labels=("client_name", "clientName"),
        set_up="Make the HTTP clients with the builders that Spring Boot provides.",
        cannot_see="requests of clients that were made in another way",
    ),
    Program(
        name="ASP.NET with prometheus-net",
        counters=("http_requests_received_total",),
        failures=http_codes("code"),
        route_labels=("endpoint",),
        own_routes="/?(metrics|healthz?)",
        set_up=(
            "Call `UseHttpMetrics()` and `MapMetrics()`. "
            "In a Prometheus of the Prometheus operator, the label `endpoint` is called `exported_endpoint`."
        ),
        cannot_see=(
            "an unhandled exception, which counts as 200 unless its handler comes after `UseHttpMetrics()`; "
            f"and {_GRPC_ERRORS}"
        ),
    ),
    Program(
        name="Django",
        counters=("django_http_responses_total_by_status_view_method_total",),
        failures=http_codes("status"),
        route_labels=("view",),
        own_routes="prometheus-django-metrics|(.*[.:])?health(z|_?check.*)?",
        prefix="django_",
        set_up="Add django-prometheus. With several workers, set `PROMETHEUS_MULTIPROC_DIR`.",
        cannot_see=LATE_RESPONSE,
        is_tried=True,
    ),
    Program(
        name="FastAPI",
        counters=("http_requests_total",),
        failures=http_codes("status"),
        route_labels=("handler",),
        applies=_has_handlers,
        set_up="Add prometheus-fastapi-instrumentator.",
        cannot_see=LATE_RESPONSE,
        is_tried=True,
    ),
    Program(
        name="Express",
        counters=("http_request_duration_seconds_count",),
        failures=http_codes("status_code"),
        route_labels=("path",),
        set_up="Add express-prom-bundle, with `includePath` so that health checks can be left out.",
        tenant="in `path`, with a `part_pattern`",
        cannot_see=_NEVER_ARRIVE,
        is_tried=True,
    ),
    _GRPC,
    replace(
        _GRPC,
        name="gRPC with OpenTelemetry",
        counters=("grpc_server_call_duration_seconds_count",),
        failures=grpc_codes("grpc_status"),
        route_labels=("grpc_method",),
        prefix="",
        set_up="Add gRPC's OpenTelemetry plugin, and use the Prometheus exporter.",
        is_tried=False,
    ),
    _OTEL_SERVER,
    _OTEL_CLIENT,
    replace(
        _OTEL_SERVER,
        name="OpenTelemetry's older names, at the servers",
        counters=("http_server_duration_milliseconds_count", "http_server_duration_count"),
        failures=_OLDER_OTEL_FAILURES,
        route_labels=("http_route", "http_target"),
        cannot_see=LATE_RESPONSE,
    ),
    replace(
        _OTEL_CLIENT,
        name="OpenTelemetry's older names, at the callers",
        counters=("http_client_duration_milliseconds_count", "http_client_duration_count"),
        failures=_OLDER_OTEL_FAILURES,
        service_labels=("net_peer_name",),
    ),
)

KNOWN_METRICS = frozenset(
    {_CADDY_REQUESTS, _CADDY_SINCE_2_9}
    | {name for program in PROGRAMS for name in (*program.counters, program.errors) if name}
)
"""All metrics by which the programs are recognised."""
