"""Parse the samples of one counter, and of an optional histogram, from any service's metrics page (pure).

Supports text format 0.0.4 (https://prometheus.io/docs/instrumenting/exposition_formats/) and OpenMetrics 1.0
(https://prometheus.io/docs/specs/om/open_metrics_spec/): whitespace between tokens, labels in any order, and a trailing
comma. An exemplar after the value is ignored. OpenMetrics names a counter's sample ``x_total``, whatever
the program calls the counter.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from functools import lru_cache
from math import isfinite

from collector.config.scrape import CountedRequests
from collector.config.selector import match_all, parse_selector
from collector.scrape.error_counter import with_errors_label
from collector.scrape.exposition import SAMPLES_MAX, NotMetricsError, labels_of
from collector.scrape.processes import ProcessSnapshot
from collector.scrape.websockets import OPENED, STILL_OPEN, websocket_metrics

START, CPU = "process_start_time_seconds", "process_cpu_seconds_total"
SAMPLES_PER_PART = 10
_UNSELECTED = "unselected"
"""Stands for the labels of every sample that the ``total`` selector leaves out."""
_QUOTED = r'"(?:[^"\\\n]++|\\.)*+"'
_LABELS = r'\{(?P<labels>(?:[^"}\n]++|' + _QUOTED + r")*+)\}[ \t]*"
"""All up to the first closing brace outside quotes. ``++`` and ``*+`` never backtrack, which is faster."""
_VALUE = r"(?P<value>[^\s{]\S*)"
_TIMESTAMP = r"(?:[ \t]+(?P<timestamp>[0-9]+(?:\.[0-9]*)?(?:[eE]\+?[0-9]+)?))?"
_MILLISECONDS_FROM = 1e11
"""A timestamp this large is in milliseconds, as in the text format. A smaller one is in seconds, as in OpenMetrics."""
_LABEL = re.compile(r'([a-zA-Z_][a-zA-Z0-9_]*)[ \t]*=[ \t]*"((?:[^"\\]|\\.)*)"')


def counter_names(counter: str) -> tuple[str, str]:
    """Return the counter's configured name, and its alternative with or without ``_total``."""
    return counter, counter.removesuffix("_total") if counter.endswith("_total") else f"{counter}_total"


def bucket_sample_name(histogram: str | None) -> str:
    """Return the name of a histogram's bucket samples, or "" if there is no histogram."""
    return f"{histogram}_bucket" if histogram else ""


def samples_max(counters: CountedRequests) -> int:
    """Return the limit on a counter's samples on one page. More indicates a label with unbounded values."""
    return max(SAMPLES_MAX, SAMPLES_PER_PART * counters.parts_max)


class PageReader:
    """Reads the pages of one target.

    A sample's *head* is its name and labels, as written. Heads rarely change between pages, so each is parsed once.

    A reader parses one counter, that of the setting ``total``. For the second counter ``errors``, and for the metrics
    of Envoy's WebSockets, it keeps further readers that each get that metric as their ``total``.
    """

    def __init__(self, counters: CountedRequests) -> None:
        self._counter, self._matchers = parse_selector(counters.total)
        self._bucket = bucket_sample_name(counters.duration)
        self._build_info = counters.build_info or ""
        self._samples_max = samples_max(counters)
        self._counted_names = (*counter_names(self._counter), self._bucket)
        names = filter(None, (*self._counted_names, self._build_info, CPU, START))
        self._pattern = _sample_pattern(names)
        self._heads: dict[str, tuple[str, str]] = {}
        """The name and the canonical labels of each head."""
        self._websockets = {name: PageReader(CountedRequests(total=name)) for name in websocket_metrics(counters)}
        self._errors = None
        if counters.errors:
            self._errors = PageReader(CountedRequests(total=counters.errors, parts_max=counters.parts_max))

    def read(self, text: str) -> ProcessSnapshot:
        """Parse a page into the samples that ``total`` and ``errors`` select. There are none if the counters are absent.

        Raises :class:`~collector.scrape.exposition.NotMetricsError`.
        """
        samples, timestamps = self._parse_samples(text)
        name, alternative = counter_names(self._counter)
        counters = samples[name] or samples[alternative]
        counters.pop(_UNSELECTED, None)
        samples[self._bucket].pop(_UNSELECTED, None)
        if len(counters) > self._samples_max:
            self._heads.clear()
            raise NotMetricsError(
                f"{len(counters)} samples of {name}, at most {self._samples_max}; "
                "select fewer in `total`, or raise parts_max"
            )
        ended_websockets = {}
        if self._errors:
            errors = self._errors.read(text)
            counters |= self._errors.marked_as_errors(errors.counters)
            timestamps |= self._errors.marked_as_errors(errors.timestamps)
            if self._websockets:
                ended_websockets = self._errors.marked_as_errors(self._ended_websockets(text))
        starts = {labels: value for labels, value in samples[START].items() if isfinite(value)}
        return ProcessSnapshot(
            start_labels="".join(sorted(starts)),
            counters=counters,
            buckets=samples[self._bucket],
            timestamps=timestamps,
            started_at=round(min(starts.values(), default=0.0), 3),
            cpu_seconds=sum(samples[CPU].values()),
            build=next((labels for labels, value in samples[self._build_info].items() if value), "{}"),
            ended_websockets=ended_websockets,
        )

    def _ended_websockets(self, text: str) -> dict[str, float]:
        opened = self._websockets[OPENED].read(text).counters
        still_open = self._websockets[STILL_OPEN].read(text).counters
        ended = {labels: count - still_open.get(labels, 0.0) for labels, count in opened.items()}
        return {labels: max(0.0, count) for labels, count in ended.items() if isfinite(count)}

    def marked_as_errors(self, samples: dict[str, float]) -> dict[str, float]:
        """Return samples of this reader's counter with labels that set them apart from those of ``total``."""
        return {with_errors_label(labels, self._counter): value for labels, value in samples.items()}

    def is_idle(self, text: str) -> bool:
        """Return True if the page has the counter, but so far no requests other than those that ``total`` rules out.

        A server that has just started has often counted only our scrapes and its health checks.
        """
        all_labels = [labels for labels, _ in samples_of(self._counter, text)]
        if not all_labels:
            return declared_type(self._counter, text) is not None
        # A negative matcher, such as path!="/health", may rule out every sample so far without being wrong.
        selecting = tuple(matcher for matcher in self._matchers if not matcher.is_negative)
        return any(match_all(selecting, labels) for labels in all_labels)

    def _parse_samples(self, text: str) -> tuple[defaultdict[str, dict[str, float]], dict[str, float]]:
        """Return the values of the wanted metrics by sample name and labels, and the counts' timestamps by labels."""
        lines = text.split("\n")
        if len(self._heads) > 2 * len(lines):  # most are of series that are gone
            self._heads.clear()
        samples: defaultdict[str, dict[str, float]] = defaultdict(dict)
        timestamps = {}
        for line in lines:
            # Most lines are a known head and a number, and need no regular expression.
            head, _, value = line.rpartition(" ")
            if known := self._heads.get(head):
                name, labels = known
                try:
                    samples[name][labels] = float(value)
                    continue
                except ValueError:
                    pass  # more than a number follows the head
            if match := self._pattern.match(line):
                name, labels = self._parse_head(match)
                samples[name][labels] = parse_number(match["value"])
                if match["timestamp"] and name in self._counted_names:
                    timestamps[labels] = _epoch_seconds(float(match["timestamp"]))
        return samples, timestamps

    def _parse_head(self, sample: re.Match[str]) -> tuple[str, str]:
        head = sample.string[: sample.start("value")].rstrip()
        if head not in self._heads:
            name = sample["name"]
            labels = canonical_labels(sample["labels"] or "")
            if self._matchers and name in self._counted_names and not match_all(self._matchers, labels_of(labels)):
                labels = _UNSELECTED
            self._heads[head] = (name, labels)
        return self._heads[head]


def _sample_pattern(names: Iterable[str]) -> re.Pattern[str]:
    """Return a pattern whose groups are a sample's name, labels, value and timestamp.

    It matches ``requests_total{code="200"} 17 1700000000000``, in which the labels and the timestamp are optional.
    """
    name = "|".join(map(re.escape, names))
    return re.compile(rf"^[ \t]*(?P<name>{name})(?:[ \t]*{_LABELS}|[ \t]+){_VALUE}{_TIMESTAMP}", re.MULTILINE)


def samples_of(counter: str, text: str) -> list[tuple[dict[str, str], float]]:
    """Return the labels and the value of all samples of a counter. Unlike a :class:`PageReader`, this keeps nothing."""
    for name in counter_names(counter):
        if samples := _sample_pattern([name]).findall(text):
            return [(labels_of(canonical_labels(labels)), parse_number(value)) for _, labels, value, _ in samples]
    return []


def _epoch_seconds(timestamp: float) -> float:
    return timestamp / 1000 if timestamp >= _MILLISECONDS_FROM else timestamp


def _declared_types(text: str) -> dict[str, str]:
    """Return the type of each metric. A histogram or a summary is listed under the sample that counts its requests."""
    types = {}
    # A pattern that begins with a line break is found much faster than one that begins with ^.
    for name, kind in re.findall(r"\n#[ \t]*TYPE[ \t]+(\S+)[ \t]+(\w+)", "\n" + text):
        types[f"{name}_count" if kind in ("histogram", "summary") else name] = kind
    return types


def declared_type(counter: str, text: str) -> str | None:
    """Return the type that a page declares for a counter, or None."""
    types = _declared_types(text)
    name, alternative = counter_names(counter)
    return types.get(name) or types.get(alternative)


def list_counters(text: str) -> list[str]:
    """List the names on a page that ``total`` can have, to offer them as choices."""
    return [name for name, kind in _declared_types(text).items() if kind in ("counter", "histogram", "summary")]


@lru_cache(maxsize=2 * SAMPLES_MAX)  # a service's replicas have the same label sets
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
