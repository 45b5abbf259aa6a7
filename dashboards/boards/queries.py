"""PromQL that several boards share (pure).

Metric names are in ``docs/reference/metrics.md``. A query returns 0 for "nothing happened" only while the process that would count it
is alive; otherwise it returns nothing. The scrape configuration adds the labels ``region`` and ``zone``.
"""

from dashboards.rules.policy import BAD, GOOD

REGION = 'region=~"$region"'
ZONE = 'zone=~"$zone"'
SERVICE = 'service="$service"'
"""Equality, because Grafana does not escape a single-valued variable for patterns: ``a.b`` would match ``a-b``."""
BELIEVED = 'vantage!="", recused="false"'
"""The collector's merged results. A canary's own counters have the same names and no vantage."""
FAILED = f'outcome=~"{"|".join(BAD)}"'
VALID = f'outcome=~"{"|".join((*GOOD, *BAD))}"'

FRESH_SECONDS = 90
"""Prometheus repeats the last sample for five minutes ("Querying basics", Staleness). This allows one scrape a minute."""
OK, MAINTENANCE, UNKNOWN, DEGRADED, FAILING = range(5)
"""The values of ``cfa_service_state``."""
NONE = -1
"""Stands for a figure that a running engine does not have yet. The panel shows words in its place."""


def select(metric: str, *matchers: str) -> str:
    """The metric in the chosen regions."""
    return f"{metric}{{{', '.join((REGION, *matchers))}}}"


def fresh(metric: str, *matchers: str) -> str:
    """The metric, unless its last sample is old."""
    chosen = select(metric, *matchers)
    return f"({chosen} and timestamp({chosen}) > time() - {FRESH_SECONDS})"


def engine(metric: str, *matchers: str) -> str:
    """A gauge of the active alarm engine. A standby would count everything a second time."""
    return f"({select(metric, *matchers)} and on (region, instance) {fresh('cfa_active')} == 1)"


def rate(metric: str, *matchers: str, by: str = "") -> str:
    """A counter's events per second."""
    return f"sum by ({by}) (rate({select(metric, *matchers)}[$__rate_interval]))"


def p99(histogram: str, *matchers: str, by: str) -> str:
    """The 99th percentile of a histogram."""
    return f"histogram_quantile(0.99, {rate(f'{histogram}_bucket', *matchers, by=f'le, {by}')})"


def or_else(expression: str, value: int, *, alive: str = "cfa_active") -> str:
    """``value`` while the expression is empty and the process that exports ``alive`` runs."""
    return f"{expression} or on () (0 * count({fresh(alive)}) + {value})"


def rounded(ratio: str, decimals: int, *, up: bool = False) -> str:
    """A ratio, cut to so many decimals of a percent. Grafana alone would show 99.99996 % as 100.0000 %.

    The small term keeps a binary fraction such as 0.9993 from losing its last digit.
    """
    scale = f"1e{decimals + 2}"
    return f"abs(ceil(({ratio}) * {scale} - 1e-8)) / {scale}" if up else f"floor(({ratio}) * {scale} + 1e-8) / {scale}"


def service_state(*matchers: str) -> str:
    """Each service's state in its worst region. Services of an engine that is gone stay, as unknown."""
    remembered = f"0 * last_over_time({select('cfa_service_state', *matchers)}[1h]) + {UNKNOWN}"
    return f"max by (service) ({engine('cfa_service_state', *matchers)} or on (region) {remembered})"


def service_rate(metric: str, *matchers: str, by: str, services: str = select("cfa_service_state", SERVICE)) -> str:
    """Merged results of some services per second. The name follows from table and operation, as in ``service_of``."""
    # Storage nodes count again what routers have counted. Only their counts have neither an endpoint nor the operation "check".
    kinds = [('endpoint!=""', 'operation!="check"'), ('operation="check"',)] if metric.startswith("server_") else [()]
    counted = " or ".join(rate(metric, BELIEVED, *matchers, *kind, by=f"table, operation, {by}") for kind in kinds)
    keyed = f'label_replace(label_join({counted}, "key", ":", "operation", "table"), "service", "store", "", "")'
    named = f'label_replace({keyed}, "service", "$1$2", "key", "check:([^/]+).*|[^:]*:([^/]+)/.*")'
    return f"sum by ({by}) ({named} and on (service) {services})"


def service_availability(metric: str, *, by: str) -> str:
    """The share of good results of the chosen service. Remote write has no series for an outcome that never occurred."""
    valid = service_rate(metric, VALID, by=by)
    return f"1 - ({service_rate(metric, FAILED, by=by)} or 0 * {valid}) / ({valid} > 0)"


def service_latency(histogram: str, quantile: float, *, by: str = "service") -> str:
    """A quantile of the chosen service's good answers."""
    return f"histogram_quantile({quantile}, {service_rate(f'{histogram}_bucket', by=f'le, {by}')})"


def if_watched(expression: str, *, on: str = "region") -> str:
    """Only where the alarm engine has recent results. Rolling windows keep their last figure long after that."""
    return f"({expression} and on ({on}) {engine('cfa_service_state')} != {UNKNOWN})"


def budget_left(remaining: str) -> str:
    """The part of an error budget that is left. Below zero it is -1, which panels show as "overspent"."""
    return f"{remaining} >= 0 or sgn({remaining})"


def open_incidents(severity: str) -> str:
    """Their number. An engine without results has no incidents either, so its 0 does not count."""
    count = engine("cfa_incidents_open", f'severity="{severity}"')
    return f"sum({count} > 0 or {if_watched(count)})"


def incidents(*matchers: str) -> str:
    """The first failure of each open incident, in milliseconds."""
    started = engine("cfa_service_incident_start_timestamp_seconds", *matchers)
    return f"1000 * min by (service, incident, severity) ({started})"


def deployments() -> str:
    """Versions that a process has begun to run since the last step. A restart of a job's only version is no deployment."""
    builds = select("", '__name__=~".+_build_info"', 'version!=""')
    now, before = (f"group by (job, instance, version) ({builds}{when})" for when in ("", " offset $__interval"))
    recent = f"last_over_time({builds}[10m] offset $__interval)"
    versions = f"count by (__name__, job) (group by (__name__, job, version) ({builds} or {recent}))"
    return f"count by (job, version) ({now} unless {before}) and on (job) {versions} > 1"


def filled(expression: str, *, service: str = "store", rate_interval: str = "1m") -> str:
    """The expression as Grafana sends it with all regions and zones chosen."""
    values = {"__rate_interval": rate_interval, "__interval": "5s", "__range": "30m"}
    for name, value in (values | {"region": ".*", "zone": ".*", "service": service}).items():
        expression = expression.replace(f"${name}", value)
    return expression
