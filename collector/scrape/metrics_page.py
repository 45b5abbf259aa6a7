"""Parse the samples of one counter, and of an optional histogram, from any service's metrics page (pure).

Supports text format 0.0.4 (https://prometheus.io/docs/instrumenting/exposition_formats/) and OpenMetrics 1.0
(https://prometheus.io/docs/specs/om/open_metrics_spec/): whitespace between tokens, labels in any order, and a trailing
comma. A timestamp or exemplar after the value is ignored. OpenMetrics names a counter's sample ``x_total``, whatever
the program calls the counter.
"""

import re
from functools import lru_cache
from math import isfinite

from collector.scrape.exposition import SAMPLES_MAX, NotMetricsError, labels_of
from collector.scrape.processes import ProcessSnapshot

START, CPU = "process_start_time_seconds", "process_cpu_seconds_total"
_LABELS = r'\{((?:[^"}\n]++|"(?:[^"\\\n]++|\\.)*+")*+)\}[ \t]*'
_LABEL = re.compile(r'([a-zA-Z_][a-zA-Z0-9_]*)[ \t]*=[ \t]*"((?:[^"\\]|\\.)*)"')


def counter_names(counter: str) -> tuple[str, str]:
    """Return the counter's configured name, and its alternative with or without ``_total``."""
    return counter, counter.removesuffix("_total") if counter.endswith("_total") else f"{counter}_total"


def bucket_sample_name(histogram: str | None) -> str:
    """Return the name of a histogram's bucket samples, or "" if there is no histogram."""
    return f"{histogram}_bucket" if histogram else ""


def read(text: str, counter: str, histogram: str | None = None, build_info: str | None = None) -> ProcessSnapshot:
    """Parse a page into one process's counters, which are empty if the counter is absent.

    Raises :class:`~collector.scrape.exposition.NotMetricsError`.
    """
    samples = _parse_samples(text, counter, bucket_sample_name(histogram), build_info or "", CPU)
    starts = {labels: value for labels, value in samples.get(START, {}).items() if isfinite(value)}
    counters: dict[str, float] = next((samples[name] for name in counter_names(counter) if name in samples), {})
    if len(counters) > SAMPLES_MAX:
        raise NotMetricsError(f"{len(counters)} samples of {counter}, at most {SAMPLES_MAX}")
    build = next((labels for labels, value in samples.get(build_info or "", {}).items() if value), "{}")
    return ProcessSnapshot(
        start_labels="".join(sorted(starts)),
        counters=counters,
        buckets=samples.get(bucket_sample_name(histogram), {}),
        started_at=round(min(starts.values(), default=0.0), 3),
        cpu_seconds=sum(samples.get(CPU, {}).values()),
        build=build,
    )


def is_idle(text: str, counter: str) -> bool:
    """Return True if the page declares the counter but has no samples yet, as with a labelled counter never used."""
    return not _parse_samples(text, counter).keys() - {START} and _type_line_pattern(counter).search(text) is not None


def _parse_samples(text: str, counter: str, *others: str) -> dict[str, dict[str, float]]:
    """Return the values of the requested metrics, by sample name and labels."""
    samples: dict[str, dict[str, float]] = {}
    for name, labels, value in _sample_pattern(counter, *others).findall(text):
        samples.setdefault(name, {})[canonical_labels(labels)] = parse_number(value)
    return samples


def list_counters(text: str) -> list[str]:
    """List the counters, histograms and summaries on a page, to offer them as choices."""
    return re.findall(r"^# TYPE (\S+) (?:counter|histogram|summary)\b", text, re.MULTILINE)


@lru_cache(maxsize=2 * SAMPLES_MAX)  # label sets repeat from scrape to scrape
def canonical_labels(labels: str) -> str:
    """Normalise a label set, sorted and without spaces: ``{code="200",route="/"}``."""
    return "{" + ",".join([f'{name}="{value}"' for name, value in sorted(_LABEL.findall(labels))]) + "}"


@lru_cache(maxsize=2 * SAMPLES_MAX)
def without_bound(bucket: str) -> str:
    """Return the labels that all buckets of one histogram share, given one bucket's canonical labels."""
    return re.sub(r'(?<=[{,])le="[^"]*"', "", bucket)


@lru_cache(maxsize=2 * SAMPLES_MAX)
def bound_of(bucket: str) -> float:
    """Return a bucket's upper bound, given its canonical labels."""
    return parse_number(labels_of(bucket).get("le", "inf"))


def parse_number(text: str) -> float:
    """Parse a sample value or bucket bound. Raises :class:`~collector.scrape.exposition.NotMetricsError`."""
    try:
        return float(text)
    except ValueError as error:
        raise NotMetricsError(f"not a number: {text[:40]!r}") from error


@lru_cache(maxsize=64)
def _sample_pattern(counter: str, *others: str) -> re.Pattern[str]:
    names = "|".join(map(re.escape, filter(None, (*counter_names(counter), *others, START))))
    return re.compile(rf"^[ \t]*({names})(?:[ \t]*{_LABELS}|[ \t]+)([^\s{{]\S*)", re.MULTILINE)


@lru_cache(maxsize=64)
def _type_line_pattern(counter: str) -> re.Pattern[str]:
    names = "|".join(map(re.escape, counter_names(counter)))
    return re.compile(rf"^#[ \t]*TYPE[ \t]+(?:{names})[ \t]", re.MULTILINE)
