"""Read a service's counters from a Prometheus server: build the query URL and parse the response (pure).

Uses ``GET /api/v1/query`` (https://prometheus.io/docs/prometheus/latest/querying/api/), which Thanos, Mimir and
VictoriaMetrics also serve. A load balancer may alternate between two redundant Prometheus servers, one of which lags
behind. Samples are therefore requested with their timestamps, so that outdated ones can be recognised.
"""

from collections.abc import Collection
from urllib.parse import quote

import msgspec

from collector.config.selector import Matchers, format_matchers
from collector.scrape.exposition import SAMPLES_MAX, NotMetricsError
from collector.scrape.metrics_page import bucket_sample_name, counter_names, parse_number
from collector.scrape.processes import ProcessSnapshot

PATH = "/api/v1/query"
LOOKBACK = "2m"
"""The query's range: two scrapes at Prometheus' default interval, so that one may fail."""
PROCESS_LABELS = ("cluster", "namespace", "pod", "job", "instance")
"""The labels that identify a scraped process."""

_Sample = tuple[float, str]


class _QuerySeries(msgspec.Struct):
    metric: dict[str, str]
    values: list[_Sample] = []


class _QueryData(msgspec.Struct):
    result: list[_QuerySeries] = []


class _QueryResponse(msgspec.Struct):
    status: str
    data: _QueryData = msgspec.field(default_factory=_QueryData)
    error: str = ""
    warnings: list[str] = []


_DECODER = msgspec.json.Decoder(_QueryResponse)


def query_url(
    server: str, name: str, matchers: Matchers, histogram: str | None = None, build_info: str | None = None
) -> str:
    """Return the URL that queries ``server`` for the latest samples of a counter, histogram and build-info metric."""
    names = "|".join(filter(None, (*counter_names(name), bucket_sample_name(histogram), build_info)))
    selector = ",".join(filter(None, (f'__name__=~"{names}"', format_matchers(matchers))))
    return f"{server.rstrip('/').removesuffix(PATH)}{PATH}?query={quote(f'{{{selector}}}[{LOOKBACK}]', safe='')}"


def read(
    text: str, name: str, replica_labels: Collection[str], histogram: str | None = None, build_info: str | None = None
) -> list[ProcessSnapshot]:
    """Parse the response into each process's counters. Raises :class:`~collector.scrape.exposition.NotMetricsError`.

    ``replica_labels`` are the labels whose only purpose is to distinguish the servers of a high-availability pair.
    """
    try:
        response = _DECODER.decode(text)
    except (msgspec.DecodeError, RecursionError) as error:
        raise NotMetricsError(f"not an answer of Prometheus: {error}") from error
    if response.status != "success":
        raise NotMetricsError(response.error[:200])
    if response.warnings and not response.data.result:  # a partial response with no data at all
        raise NotMetricsError("; ".join(response.warnings)[:200])
    by_name: dict[str, list[_QuerySeries]] = {}
    for series in response.data.result:
        by_name.setdefault(series.metric.get("__name__", ""), []).append(series)
    counters: list[_QuerySeries] = next(
        (by_name[candidate] for candidate in counter_names(name) if candidate in by_name), []
    )
    if len(counters) > SAMPLES_MAX:
        raise NotMetricsError(f"{len(counters)} series of {name}, at most {SAMPLES_MAX}")
    processes: dict[str, ProcessSnapshot] = {}
    ignored_labels = {"__name__", *replica_labels}
    for series in (*counters, *by_name.get(bucket_sample_name(histogram), ())):
        if series.values:
            at, value = series.values[-1]
            _add_sample(processes, series.metric, at, value, ignored_labels)
    for series in by_name.get(build_info or "", ()):
        process = processes.get(_process_name(series.metric))
        if process and any(at == process.counted_at and parse_number(value) for at, value in series.values):
            processes[process.name] = process._replace(build=_format_labels(series.metric, ignored_labels))
    return list(processes.values())


def _add_sample(
    processes: dict[str, ProcessSnapshot],
    metric: dict[str, str],
    at: float,
    value: str,
    ignored_labels: Collection[str],
) -> None:
    """Add a sample to its process, keeping only the samples with the newest timestamp.

    All samples of one scrape share a timestamp. An older sample belongs to a series that no longer exists, or comes
    from the other of two redundant Prometheus servers.
    """
    name = _process_name(metric)
    process = processes.get(name)
    if process is None or at > process.counted_at:
        process = processes[name] = ProcessSnapshot(name, {}, {}, counted_at=at)
    if at == process.counted_at:
        samples = process.buckets if "le" in metric else process.counters
        samples[_format_labels(metric, ignored_labels)] = parse_number(value)


def _process_name(metric: dict[str, str]) -> str:
    return "/".join(metric.get(label, "") for label in PROCESS_LABELS)


def _format_labels(metric: dict[str, str], ignored_labels: Collection[str]) -> str:
    return (
        "{"
        + ",".join([f'{label}="{_escape(metric[label])}"' for label in sorted(metric.keys() - ignored_labels)])
        + "}"
    )


def _escape(value: str) -> str:
    return value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
