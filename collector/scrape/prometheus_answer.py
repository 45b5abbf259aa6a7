"""A service's counters as a Prometheus server has scraped them: the question and its answer (pure).

``GET /api/v1/query`` as https://prometheus.io/docs/prometheus/latest/querying/api/ has it; Thanos, Mimir and VictoriaMetrics answer it, too.
Samples come with their times, so that an older one is known: a load balancer may ask now the one, now the other of a pair.
"""

from collections.abc import Collection
from urllib.parse import quote

import msgspec

from collector.config.selector import Matchers, written
from collector.scrape.exposition import SAMPLES_MAX, NotMetricsError
from collector.scrape.metrics_page import bucket_of, names_of, number
from collector.scrape.processes import Process

PATH = "/api/v1/query"
LOOKBACK = "2m"
"""Two scrapes at Prometheus' own default, of which one may fail."""
SCRAPED = ("cluster", "namespace", "pod", "job", "instance")
"""Labels that say which process was scraped."""

_Sample = tuple[float, str]


class _Series(msgspec.Struct):
    metric: dict[str, str]
    values: list[_Sample] = []


class _Data(msgspec.Struct):
    result: list[_Series] = []


class _Answer(msgspec.Struct):
    status: str
    data: _Data = msgspec.field(default_factory=_Data)
    error: str = ""
    warnings: list[str] = []


_DECODER = msgspec.json.Decoder(_Answer)


def question(
    server: str, name: str, matchers: Matchers, histogram: str | None = None, build_info: str | None = None
) -> str:
    """The URL that asks ``server`` for the last samples of a counter, and of a histogram's buckets."""
    names = "|".join(filter(None, (*names_of(name), bucket_of(histogram), build_info)))
    picked = ",".join(filter(None, (f'__name__=~"{names}"', written(matchers))))
    return f"{server.rstrip('/').removesuffix(PATH)}{PATH}?query={quote(f'{{{picked}}}[{LOOKBACK}]', safe='')}"


def read(
    text: str, name: str, replica_labels: Collection[str], histogram: str | None = None, build_info: str | None = None
) -> list[Process]:
    """The counters of each process that was scraped. Raises :class:`~collector.scrape.exposition.NotMetricsError`.

    ``replica_labels``: in them the servers of a high-availability pair differ, and nothing else does.
    """
    try:
        answer = _DECODER.decode(text)
    except (msgspec.DecodeError, RecursionError) as error:
        raise NotMetricsError(f"not an answer of Prometheus: {error}") from error
    if answer.status != "success":
        raise NotMetricsError(answer.error[:200])
    if answer.warnings and not answer.data.result:  # a partial answer, with no part
        raise NotMetricsError("; ".join(answer.warnings)[:200])
    by_name: dict[str, list[_Series]] = {}
    for one in answer.data.result:
        by_name.setdefault(one.metric.get("__name__", ""), []).append(one)
    counters: list[_Series] = next((by_name[one] for one in names_of(name) if one in by_name), [])
    if len(counters) > SAMPLES_MAX:
        raise NotMetricsError(f"{len(counters)} series of {name}, at most {SAMPLES_MAX}")
    found: dict[str, Process] = {}
    left_out = {"__name__", *replica_labels}
    for one in (*counters, *by_name.get(bucket_of(histogram), ())):
        if one.values:
            at, value = one.values[-1]
            _add(found, one.metric, at, value, left_out)
    for one in by_name.get(build_info or "", ()):
        process = found.get(_process(one.metric))
        if process and any(at == process.counted_at and number(value) for at, value in one.values):
            found[process.name] = process._replace(build=_labels(one.metric, left_out))
    return list(found.values())


def _add(found: dict[str, Process], metric: dict[str, str], at: float, value: str, left_out: Collection[str]) -> None:
    """All that was scraped at a time carries that time: what is older is not there any more, or is the other server's of a pair."""
    name = _process(metric)
    known = found.get(name)
    if known is None or at > known.counted_at:
        known = found[name] = Process(name, {}, {}, counted_at=at)
    if at == known.counted_at:
        samples = known.buckets if "le" in metric else known.counters
        samples[_labels(metric, left_out)] = number(value)


def _process(metric: dict[str, str]) -> str:
    return "/".join(metric.get(label, "") for label in SCRAPED)


def _labels(metric: dict[str, str], left_out: Collection[str]) -> str:
    return "{" + ",".join([f'{label}="{_escaped(metric[label])}"' for label in sorted(metric.keys() - left_out)]) + "}"


def _escaped(value: str) -> str:
    return value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
