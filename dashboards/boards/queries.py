"""Build the PromQL expressions that several Grafana dashboards share (pure).

Metric names are in ``docs/reference/metrics.md``; those of the alarm engine begin with ``cfa_``. The scrape
configuration adds the labels ``region`` and ``zone``. A query returns 0 for "nothing happened" only while the process
that would count the events is alive. Otherwise it returns nothing, so that a dead process does not look healthy.

PromQL has no "if", so the dashboards use these idioms:

* ``A or B`` is A, with B as the fallback for series that A lacks.
* ``A and B`` keeps the series of A for which B has a value, and ``A unless B`` those for which it has none.
* ``0 * X + N`` is the constant N wherever X has a value.
"""

from dashboards.rules.policy import BAD, GOOD

REGION = 'region=~"$region"'
ZONE = 'zone=~"$zone"'
SERVICE = 'service="$service"'
"""An exact match, because Grafana does not regex-escape a single-valued variable: ``a.b`` would match ``a-b``."""
_GROUPS = "`${group:regex}`"
"""The chosen groups as a pattern. It is in backticks, because Grafana does not escape the quotes in a title."""
TRUSTED = 'vantage!="", recused="false"'
"""Selects the totals that the collector exports, without those of untrusted (``recused``) canary hosts.

Canaries export metrics with the same names, but only the collector's have ``vantage``, the source of the counts.
"""
FAILED = f'outcome=~"{"|".join(BAD)}"'
VALID = f'outcome=~"{"|".join((*GOOD, *BAD))}"'

FRESH_SECONDS = 90
"""The maximum age of a sample, which allows one scrape a minute.

Prometheus itself repeats the last sample for five minutes ("Querying basics", Staleness).
"""
OK, MAINTENANCE, UNKNOWN, DEGRADED, FAILING = range(5)
"""The values of ``cfa_service_state``."""
NONE = -1
"""The placeholder for a value that a running alarm engine does not have yet. Panels show text instead."""


def select(metric: str, *matchers: str) -> str:
    """Select a metric in the chosen regions."""
    return f"{metric}{{{', '.join((REGION, *matchers))}}}"


def fresh(metric: str, *matchers: str) -> str:
    """Select a metric only while its last sample is recent."""
    selector = select(metric, *matchers)
    return f"({selector} and timestamp({selector}) > time() - {FRESH_SECONDS})"


def engine(metric: str, *matchers: str) -> str:
    """Select a gauge of the active alarm engine only, so that a standby does not double the counts."""
    return f"({select(metric, *matchers)} and on (region, instance) {fresh('cfa_active')} == 1)"


def lowest(metric: str, *matchers: str) -> str:
    """Return each service's lowest value of a gauge of the alarm engine."""
    return f"min by (service) ({engine(metric, *matchers)})"


def highest(metric: str, *matchers: str) -> str:
    """Return each service's highest value of a gauge of the alarm engine."""
    return f"max by (service) ({engine(metric, *matchers)})"


def rate(metric: str, *matchers: str, by: str = "") -> str:
    """Return a counter's events per second, summed by the labels in ``by``."""
    return f"sum by ({by}) (rate({select(metric, *matchers)}[$__rate_interval]))"


def p99(histogram: str, *matchers: str, by: str) -> str:
    """Return the 99th percentile of a histogram."""
    return f"histogram_quantile(0.99, {rate(f'{histogram}_bucket', *matchers, by=f'le, {by}')})"


def or_else(expression: str, value: int, *, alive: str = "cfa_active") -> str:
    """Fall back to ``value`` while the expression is empty and the process that exports ``alive`` is running."""
    return f"{expression} or on () (0 * count({fresh(alive)}) + {value})"


def rounded(ratio: str, decimals: int, *, up: bool = False) -> str:
    """Round a ratio down (or up) to ``decimals`` decimals of a percent. Grafana would show 99.99996 % as 100.0000 %.

    The small term keeps a binary fraction such as 0.9993 from losing its last digit. ``abs`` turns the -0 that this
    term makes of a zero back into 0.
    """
    scale = f"1e{decimals + 2}"
    return f"abs(ceil(({ratio}) * {scale} - 1e-8)) / {scale}" if up else f"floor(({ratio}) * {scale} + 1e-8) / {scale}"


def service_state(*matchers: str) -> str:
    """Return each service's state in its worst region. Services of a vanished alarm engine remain, as unknown."""
    remembered = f"0 * last_over_time({select('cfa_service_state', *matchers)}[1h]) + {UNKNOWN}"
    return f"max by (service) ({engine('cfa_service_state', *matchers)} or on (region) {remembered})"


def in_groups(expression: str, *, seen_within: str = "[1h]") -> str:
    """Keep the series of the services that are in the chosen groups at the end of the dashboard's time range.

    This takes away the other services, so that "All" changes nothing, even without any groups. ``seen_within`` must
    reach as far back as ``expression`` remembers services.
    """
    info = select("cfa_service_group_info", f"group=~{_GROUPS}")
    active = f"{select('cfa_active')} @ end() == 1"
    present = f"{info} @ end() and on (region, instance) {active}"
    # The members of a vanished alarm engine remain, as they do in ``service_state``.
    remembered = f"last_over_time({info}[1h] @ end()) unless on (region) {active}"
    # The state has no label "group". So this selects no service for "All", and every service for any other choice.
    candidates = f"last_over_time({select('cfa_service_state', f'group!~{_GROUPS}')}{seen_within})"
    return f"(({expression}) unless on (service) ({candidates} unless on (service) ({present} or {remembered})))"


_CHOSEN = select("cfa_service_state", SERVICE)
"""Selects the one service that a dashboard is about."""


def service_rate(metric: str, *matchers: str, by: str, services: str = _CHOSEN) -> str:
    """Return the rate of one of the collector's counters, for the services that ``services`` selects.

    The counters have no ``service`` label, so it is derived from ``table`` and ``operation``, by the same rule as
    in :func:`fivenines_core.model.resources.service_of`.
    """
    # Routers and storage nodes count the same requests, so the storage nodes' series are left out. They are the only
    # server series that have neither an ``endpoint`` label nor the operation "check".
    if metric.startswith("server_"):
        alternatives: list[tuple[str, ...]] = [('endpoint!=""', 'operation!="check"'), ('operation="check"',)]
    else:
        alternatives = [()]
    counted = " or ".join(
        rate(metric, TRUSTED, *matchers, *extra, by=f"table, operation, {by}") for extra in alternatives
    )
    # Each series gets a label "key" with "operation:table", and at first the service "store".
    keyed = f'label_join({counted}, "key", ":", "operation", "table")'
    of_store = f'label_replace({keyed}, "service", "store", "", "")'
    # Two forms of key name another service: "check:shop" gives it as $1, and "write:shop/orders" as $2.
    named = f'label_replace({of_store}, "service", "$1$2", "key", "check:([^/]+).*|[^:]*:([^/]+)/.*")'
    return f"sum by ({by}) ({named} and on (service) {services})"


def service_availability(metric: str, *, by: str) -> str:
    """Return the chosen service's availability, allowing for remote write omitting outcomes that never occurred."""
    valid = service_rate(metric, VALID, by=by)
    return f"1 - ({service_rate(metric, FAILED, by=by)} or 0 * {valid}) / ({valid} > 0)"


def service_latency(histogram: str, quantile: float, *, by: str = "service", services: str = _CHOSEN) -> str:
    """Return a latency quantile of the good responses of the services that ``services`` selects."""
    labels = "le, service" if by == "service" else f"le, service, {by}"
    buckets = _with_true_bounds(service_rate(f"{histogram}_bucket", by=labels, services=services))
    return f"histogram_quantile({quantile}, sum by (le, {by}) ({buckets}))"


def _with_true_bounds(buckets: str) -> str:
    """Give the bucket that ends at a service's latency limit that limit as its ``le``, in place of a standard bound."""
    # Prometheus 3 stores le="1" as "1.0".
    with_bound = f'label_replace({buckets}, "bound", "$1", "le", "(.+?)(?:[.]0)?")'
    # Regions may differ in a service's limit, but a join needs exactly one.
    limits = f"topk by (service) (1, {engine('cfa_service_slow_bucket_info')})"
    at_limit = f"{with_bound} * on (service, bound) group_left (limit) {limits}"
    return f'label_replace({at_limit} or on (service, le) {buckets}, "le", "$1", "limit", "(.+)")'


def request_latency(quantile: float, *matchers: str) -> str:
    """Return a latency quantile of each service's successful real requests, by the source that has timed them."""
    buckets = rate("service_request_duration_seconds_bucket", *matchers, by="le, service, source")
    return f"histogram_quantile({quantile}, {buckets})"


def if_observed(expression: str, *, on: str = "region") -> str:
    """Keep an expression's values only where the alarm engine has recent results.

    Otherwise a rolling window would go on showing a value long after the results have stopped.
    """
    return f"({expression} and on ({on}) {engine('cfa_service_state')} != {UNKNOWN})"


def budget_left(remaining: str) -> str:
    """Return the remaining fraction of an error budget, or -1 if it is negative, which panels show as "overspent"."""
    return f"{remaining} >= 0 or sgn({remaining})"


def open_incidents(severity: str) -> str:
    """Count the open incidents of a severity. A zero from an alarm engine that has no results is dropped."""
    count = engine("cfa_incidents_open", f'severity="{severity}"')
    return f"sum({count} > 0 or {if_observed(count)})"


def incidents(*matchers: str) -> str:
    """Return the time of each open incident's first failure, in milliseconds."""
    started = engine("cfa_service_incident_start_timestamp_seconds", *matchers)
    return f"1000 * min by (service, incident, severity) ({started})"


def deployments(*matchers: str) -> str:
    """Return the time of each service's deployments, in milliseconds."""
    deployed = engine("cfa_service_deployment_timestamp_seconds", *matchers)
    return f"1000 * max by (service, version) ({deployed})"


def new_builds() -> str:
    """Return PromQL for the versions that any scraped process runs now but did not run one step ago.

    A job must have had more than one version recently, so that a mere restart does not count.
    """
    builds = select("", '__name__=~".+_build_info"', 'version!=""')
    running_now = f"group by (job, instance, version) ({builds})"
    running_before = f"group by (job, instance, version) ({builds} offset $__interval)"
    started = f"count by (job, version) ({running_now} unless {running_before})"
    recent_builds = f"last_over_time({builds}[10m] offset $__interval)"
    version_count = f"count by (__name__, job) (group by (__name__, job, version) ({builds} or {recent_builds}))"
    return f"{started} and on (job) {version_count} > 1"


def substitute_variables(
    expression: str, *, service: str = "store", groups: str = ".*", rate_interval: str = "1m"
) -> str:
    """Substitute Grafana's variables as it would with all regions and zones selected. ``groups`` is a pattern."""
    values = {"__rate_interval": rate_interval, "__interval": "5s", "__range": "30m"}
    for name, value in (values | {"region": ".*", "zone": ".*", "service": service}).items():
        expression = expression.replace(f"${name}", value)
    return expression.replace("${group:regex}", groups)
