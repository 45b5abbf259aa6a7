"""Build the queries that read a service's counters from a Prometheus server (pure).

Uses ``GET /api/v1/query`` (https://prometheus.io/docs/prometheus/latest/querying/api/), which Thanos, Mimir and
VictoriaMetrics also serve. No query uses ``rate`` or ``increase``, which extrapolate: counts must be exact. Every
selector names one metric, because Google's managed Prometheus refuses patterns for names.
"""

import re
from collections.abc import Collection, Iterable, Sequence
from urllib.parse import quote, urlencode, urlsplit

from collector.config.scrape import CountedRequests
from collector.config.selector import (
    Matcher,
    Matchers,
    format_label,
    format_matchers,
    parse_alternatives,
    parse_selector,
)
from collector.scrape.metrics_page import START, bucket_sample_name, counter_names
from collector.scrape.series_tracker import PROCESS_LABELS, Process
from collector.scrape.websockets import websocket_metrics

PATH = "/api/v1/query"
LOOKBACK_SECONDS = 120
"""The range of a query: two scrapes at Prometheus' default interval, so that one may fail."""
LOOKBACK = f"{LOOKBACK_SECONDS // 60}m"
ASKED_MAX = 50
"""The limit on the instances in one query."""
NO_CACHE = "nocache"
"""The only parameter that Prometheus' own API lacks. A server that refuses it is asked again without it."""


def query_url(server: str, query: str, at: int | None = None) -> str:
    """Return the URL that evaluates ``query`` now, or at the time ``at``. The server's own parameters are kept.

    Without ``nocache``, VictoriaMetrics would move a recent time back by its ``-search.latencyOffset``. It does not
    do so for raw samples, which most queries ask for.
    """
    parts = urlsplit(server)
    wants_raw_samples = query.endswith("]")
    values = {"query": query, NO_CACHE: None if wants_raw_samples else 1, "time": at}
    parameters = urlencode({name: value for name, value in values.items() if value is not None}, quote_via=quote)
    path = parts.path.rstrip("/").removesuffix(PATH) + PATH
    return parts._replace(path=path, query="&".join(filter(None, (parts.query, parameters))), fragment="").geturl()


def samples_query(selector: str, metric: str) -> str:
    """Return the query for the recent raw samples of a metric, with the matchers of a selector."""
    _, matchers = parse_selector(selector)
    return f"{_selector(metric, matchers)}[{LOOKBACK}]"


def history_selectors(config: CountedRequests, processes: Sequence[Process] = ()) -> list[str]:
    """Return a selector for each metric that the past needs. With ``processes``, they match few others than those."""
    only = _any_process_of(processes)
    selectors = []
    for name, matchers in map(parse_selector, filter(None, (config.total, config.errors))):
        selectors += [_selector(each, (*matchers, *only)) for each in counter_names(name)]
    return selectors + websocket_selectors(config, only)


def last_scrapes_query(selector: str, seconds: int) -> str:
    """Return the query for the time of each process's last sample in so many seconds, at most five minutes early."""
    return f"max_over_time((max by ({','.join(PROCESS_LABELS)}) (timestamp({selector})))[{seconds}s:5m])"


def failed_scrapes_query(processes: Sequence[Process], seconds: int) -> str:
    """Return the query for every fifth minute in which no Prometheus could scrape one of these processes."""
    return f"(max by ({','.join(PROCESS_LABELS)}) ({_selector('up', _any_process_of(processes))}) == 0)[{seconds}s:5m]"


def websocket_selectors(config: CountedRequests, only: Matchers = ()) -> list[str]:
    """Return the selectors for Envoy's WebSockets if ``errors`` needs them."""
    if not config.errors:
        return []
    _, matchers = parse_selector(config.errors)
    return [_selector(name, (*matchers, *only)) for name in websocket_metrics(config)]


def _any_of(label: str, values: Iterable[str]) -> Matcher:
    return Matcher(label, "=~", "|".join(map(re.escape, values)))


def _any_process_of(processes: Sequence[Process]) -> Matchers:
    """Return a matcher for each label of a process, or none if there are no processes."""
    by_label = zip(PROCESS_LABELS, zip(*processes, strict=True), strict=False)
    return tuple(_any_of(label, sorted({value or "" for value in values})) for label, values in by_label)


def up_queries(instances: Sequence[str]) -> list[str]:
    """Return the queries for whether Prometheus' last scrape of these instances has succeeded."""
    return _selectors_for_instances("up", instances)


def start_queries(instances: Sequence[str]) -> list[str]:
    """Return the queries for the recent samples of these instances' start times."""
    return [f"{selector}[{LOOKBACK}]" for selector in _selectors_for_instances(START, instances)]


def _selectors_for_instances(name: str, instances: Sequence[str]) -> list[str]:
    """Return selectors of a metric that cover these instances, at most ``ASKED_MAX`` in each."""
    groups = (instances[start : start + ASKED_MAX] for start in range(0, len(instances), ASKED_MAX))
    return [_selector(name, (_any_of("instance", group),)) for group in groups]


def lost_instances_query(selector: str) -> str:
    """Return the query for the ``up`` of the instances that are down, and had a counter within ten minutes."""
    name, matchers = parse_selector(selector)
    recent = " or ".join(f"last_over_time({_selector(each, matchers)}[10m])" for each in counter_names(name))
    return f"({_selector('up', ())} == 0) and on (job, instance) ({recent})"


def latest_query(selector: str) -> str:
    """Return the query for the latest values of a counter."""
    name, matchers = parse_selector(selector)
    return _latest(counter_names(name), matchers)


def survey_query(config: CountedRequests) -> str:
    """Return the query for the counter's latest values, one bucket for each bound, and any native histogram.

    A plain ``or`` drops a series whose labels the left side has already. ``or on (__name__)`` compares only the names.
    """
    _, matchers = parse_selector(config.total)
    query = latest_query(config.total)
    if config.duration:
        query += f" or topk by (le) (1, {_latest([bucket_sample_name(config.duration)], matchers)})"
    return " or on (__name__) ".join([query, *(_latest([native], matchers) for native in _native_names(config))])


def _native_names(config: CountedRequests) -> list[str]:
    """Return the names that the configured metrics would have if they were stored as native histograms."""
    name, _ = parse_selector(config.total)
    names = (name.removesuffix("_count") if name.endswith("_count") else None, config.duration)
    return list(dict.fromkeys(filter(None, names)))


def summed_buckets_query(
    config: CountedRequests, seconds: int, labels: Collection[str], replica_labels: Collection[str]
) -> str:
    """Return the query for the increase of the histogram's buckets in the last ``seconds``, summed by ``labels``.

    Each series is subtracted from itself before the sum, so a pod that comes or goes adds or removes no history. A
    histogram whose total has dropped was reset, and counts from zero. One without an earlier sample is left out.
    """
    name, matchers = parse_selector(config.total)
    buckets = bucket_sample_name(config.duration)
    successes = (*matchers, *_success_matchers(config))
    replicas = ",".join(map(format_label, replica_labels))

    def now_and_before(*more: Matcher) -> tuple[str, str]:
        selector = _selector(buckets, (*successes, *more))
        return (
            f"max without ({replicas}) (last_over_time({selector}[{seconds}s]))",
            f"max without ({replicas}) (last_over_time({selector}[{LOOKBACK}] offset {seconds}s))",
        )

    now, before = now_and_before()
    total_now, total_before = now_and_before(Matcher("le", "=", "+Inf"))
    # ">= bool" is 0 after a reset and 1 otherwise, so nothing is subtracted from a histogram that was reset.
    increase = f"clamp_min({now} - {before} * ignoring (le) group_left () ({total_now} >= bool {total_before}), 0)"
    if config.build_info:
        # Multiplying by ``versions``, whose values are all 1, adds the label of each process's newest version.
        # ``others`` keeps the processes that have no build info.
        process = ",".join(PROCESS_LABELS)
        version = format_label(config.version_label or "version")
        builds = f"max by ({process},{version}) (timestamp({_selector(config.build_info, matchers)}))"
        others = f"group by ({process}) ({_latest(counter_names(name), matchers)})"
        versions = f"group by ({process},{version}) (topk by ({process}) (1, {builds})) or on ({process}) {others}"
        increase += f" * on ({process}) group_left ({version}) ({versions})"
    return f"sum by ({','.join(map(format_label, sorted({'le', *labels})))}) ({increase})"


def _success_matchers(config: CountedRequests) -> Matchers:
    """Return matchers that leave out failed and excluded requests, as far as a selector can express that."""
    conditions = (*parse_alternatives(config.bad), *parse_alternatives(config.excluded))
    # The opposite of "a and b" needs an "or", which a selector does not have.
    single = [matchers[0] for matchers in conditions if len(matchers) == 1]
    return tuple(matcher.negated() for matcher in single)


def _latest(names: Iterable[str], matchers: Matchers) -> str:
    return " or ".join(f"last_over_time({_selector(name, matchers)}[{LOOKBACK}])" for name in names)


def _selector(name: str, matchers: Matchers) -> str:
    return "{" + format_matchers((Matcher("__name__", "=", name), *matchers)) + "}"
