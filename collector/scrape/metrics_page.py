r"""Any service's metrics page: the samples of one counter (pure).

Text format 0.0.4 (https://prometheus.io/docs/instrumenting/exposition_formats/) and OpenMetrics 1.0
(https://prometheus.io/docs/specs/om/open_metrics_spec/): blanks between tokens, labels in any order, a comma after the last one;
what follows the value, a timestamp or an exemplar, is not looked at. OpenMetrics calls a counter's sample ``x_total``, whatever
the program calls the counter.
"""

import re
from functools import lru_cache

from collector.scrape.exposition import SAMPLES_MAX, NotMetricsError
from collector.scrape.processes import Process

START = "process_start_time_seconds"
_LABELS = r'\{((?:[^"}\n]++|"(?:[^"\\\n]++|\\.)*+")*+)\}[ \t]*'
_LABEL = re.compile(r'([a-zA-Z_][a-zA-Z0-9_]*)[ \t]*=[ \t]*"((?:[^"\\]|\\.)*)"')


def names_of(counter: str) -> tuple[str, str]:
    """As the user calls it, and as it may be called instead."""
    return counter, counter.removesuffix("_total") if counter.endswith("_total") else f"{counter}_total"


def bucket_of(histogram: str | None) -> str:
    """The name of its samples."""
    return f"{histogram}_bucket" if histogram else ""


def read(text: str, counter: str, histogram: str | None = None, build_info: str | None = None) -> Process:
    """The page's process; without counters when this one is not there. Raises :class:`~collector.scrape.exposition.NotMetricsError`."""
    found = _found(text, counter, bucket_of(histogram), build_info or "")
    started = found.get(START, {}).get("{}", 0.0)
    counters: dict[str, float] = next((found[name] for name in names_of(counter) if name in found), {})
    if len(counters) > SAMPLES_MAX:
        raise NotMetricsError(f"{len(counters)} samples of {counter}, at most {SAMPLES_MAX}")
    build = next((labels for labels, value in found.get(build_info or "", {}).items() if value), "{}")
    return Process(f"{started:.3f}", counters, found.get(bucket_of(histogram), {}), started, build=build)


def is_idle(text: str, counter: str) -> bool:
    """Whether the page announces the counter, and it has counted nothing yet: one with labels has no samples until then."""
    return not _found(text, counter).keys() - {START} and _types(counter).search(text) is not None


def _found(text: str, counter: str, *others: str) -> dict[str, dict[str, float]]:
    """By the sample's name."""
    found: dict[str, dict[str, float]] = {}
    for name, labels, value in _samples(counter, *others).findall(text):
        found.setdefault(name, {})[in_order(labels)] = number(value)
    return found


def counters_on(text: str) -> list[str]:
    """What else is counted there, to choose from."""
    return re.findall(r"^# TYPE (\S+) (?:counter|histogram|summary)\b", text, re.MULTILINE)


@lru_cache(maxsize=2 * SAMPLES_MAX)  # the same on every page
def in_order(labels: str) -> str:
    """The same text for the same labels, however they are written: ``{code="200",route="/"}``."""
    return "{" + ",".join([f'{name}="{value}"' for name, value in sorted(_LABEL.findall(labels))]) + "}"


def number(text: str) -> float:
    """A sample's value, or a bucket's bound. Raises :class:`~collector.scrape.exposition.NotMetricsError`."""
    try:
        return float(text)
    except ValueError as error:
        raise NotMetricsError(f"not a number: {text[:40]!r}") from error


@lru_cache(maxsize=64)
def _samples(counter: str, *others: str) -> re.Pattern[str]:
    names = "|".join(map(re.escape, filter(None, (*names_of(counter), *others, START))))
    return re.compile(rf"^[ \t]*({names})(?:[ \t]*{_LABELS}|[ \t]+)([^\s{{]\S*)", re.MULTILINE)


@lru_cache(maxsize=64)
def _types(counter: str) -> re.Pattern[str]:
    names = "|".join(map(re.escape, names_of(counter)))
    return re.compile(rf"^#[ \t]*TYPE[ \t]+(?:{names})[ \t]", re.MULTILINE)
