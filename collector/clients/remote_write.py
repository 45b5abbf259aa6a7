"""Decode incoming Prometheus remote write 1.0, and map the configured counters to customers and outcomes (pure).

Source: the remote-write specification 1.0 and ``prompb/types.proto``. A series' samples arrive in time order, and
arrive again when a sender retries. Only series and timestamp identify a sample.
"""

import struct
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from math import isfinite

from collector.clients import protobuf
from collector.clients.counting import PointDimensions
from collector.clients.streams import StreamPoint
from collector.clients.vocabulary import operation_of_label, outcome_of, outcome_of_code, parse_status, table_of
from collector.clients.write_request import STALE, WriteRequest
from collector.config.customers import CounterRule, CustomersConfig
from fivenines_core.wire.categories import Level, Outcome

SERIES_MAX = 50_000
LABELS_MAX = 64
SAMPLES_MAX = 10_000

TYPE = "__type__"
"""The label in which Prometheus may give a metric's type."""
GAUGE = 2
"""The gauge value of ``MetricMetadata.MetricType`` in ``prompb/types.proto``. Prometheus sends it once a minute."""

START = "process_start_time_seconds"
"""The gauge that gives an instrumented program's start time, at which its counters were zero.

This gauge has only the labels that identify the program. A counter belongs to that program if it has all of them.
"""
STARTS_MAX = 10_000
TARGETS_MAX = 100
"""The maximum number of programs with the same job and instance, as happens across several clusters."""
SETTLES_NS = 120 * 10**9
"""The time after a program's first sample during which its other, already existing series may still be arriving."""

START_SECONDS_MAX = 2**33
"""A later start time would not fit in 64 bits as nanoseconds."""

Labels = Mapping[str, str]
ScrapeLabels = tuple[tuple[str, str], ...]
"""The sorted labels that all series of one program share."""


@dataclass(frozen=True, slots=True)
class RemoteSample:
    """One sample of a series. ``value`` is None for a staleness marker, which ends the series."""

    at_ms: int
    value: float | None


def read(body: bytes) -> Iterator[tuple[Labels, tuple[RemoteSample, ...]]]:
    """Yield the series of an uncompressed ``WriteRequest``. Raises ``ValueError`` if it is malformed.

    Metadata that declares a gauge is yielded as a series without samples, with the label :data:`TYPE`.
    """
    request = protobuf.parse(WriteRequest, body)
    if len(request.timeseries) > SERIES_MAX:
        raise ValueError(f"more than {SERIES_MAX} series")
    for series in request.timeseries:
        if len(series.labels) > LABELS_MAX:
            raise ValueError(f"more than {LABELS_MAX} labels")
        if len(series.samples) > SAMPLES_MAX:
            raise ValueError(f"more than {SAMPLES_MAX} samples of a series")
        labels = {label.name: label.value for label in series.labels}
        yield labels, tuple(_to_sample(sample.timestamp, sample.value) for sample in series.samples)
    for name in {metadata.metric_family_name for metadata in request.metadata if metadata.type == GAUGE}:
        yield {"__name__": name, TYPE: "gauge"}, ()


def _to_sample(at_ms: int, value: float) -> RemoteSample:
    has_ended = struct.pack("<d", value) == STALE
    return RemoteSample(at_ms, None if has_ended else value)


class CounterMapper:
    """Applies the configured counter rules to incoming series, and tracks the start times of their programs."""

    def __init__(self, config: CustomersConfig) -> None:
        self._rules = {rule.metric: rule for rule in config.counters}
        self._replica_labels = frozenset(config.replica_labels)
        self._varying_labels = {
            rule.metric: self._replica_labels | {rule.table_label, rule.operation_label, rule.outcome_label}
            for rule in config.counters
        }
        """By metric, the labels that do not identify the program: they vary by request, or by Prometheus replica."""
        self._start_times: dict[tuple[str, str], dict[ScrapeLabels, int]] = {}
        """The start of each program in epoch nanoseconds, by its job and instance, and then by all its labels."""
        self._gauge_names: set[str] = set()

    def dimensions_of(self, labels: Labels) -> PointDimensions | str:
        """Return the dimensions that a series counts, or the reason to skip it: ``other_metric``, ``not_a_counter``."""
        rule = self._rules.get(labels.get("__name__", ""))
        if rule is None:
            return "other_metric"
        if rule.metric in self._gauge_names:
            return "not_a_counter"
        return PointDimensions(
            customer=labels.get(rule.customer_label, ""),
            zone=labels.get(rule.zone_label, ""),
            resource=table_of(labels.get(rule.table_label, "")),
            operation=operation_of_label(labels.get(rule.operation_label, "")),
            level=Level(rule.level),
            outcome=_outcome_of_label(labels.get(rule.outcome_label, ""), rule),
        )

    def learn(self, labels: Labels, samples: tuple[RemoteSample, ...]) -> None:
        """Record a program's start time, or that a metric is a gauge, if this series carries that information."""
        if labels.get(TYPE) == "gauge" and labels.get("__name__") in self._rules:
            self._gauge_names.add(labels["__name__"])
        if labels.get("__name__") == START and samples and samples[-1].value is not None:
            if len(self._start_times) >= STARTS_MAX:
                self._start_times.clear()
            starts = self._start_times.setdefault(_instance_of(labels), {})
            if len(starts) >= TARGETS_MAX:
                starts.clear()
            start_seconds = max(0.0, min(samples[-1].value, START_SECONDS_MAX))
            starts[_sorted_pairs(labels, self._replica_labels | {"__name__"})] = int(start_seconds * 1e9)

    def to_stream_point(self, labels: Labels, sample: RemoteSample) -> StreamPoint | str:
        """Convert a sample to the form from which :mod:`collector.clients.streams` computes increases.

        If the sample cannot be counted, return the reason instead: ``stale`` or ``not_a_count``.
        """
        if sample.value is None:
            return "stale"
        if not isfinite(sample.value) or not 0 <= sample.value < 2**63:
            return "not_a_count"
        name = labels["__name__"]
        starts = self._start_times.get(_instance_of(labels), {})
        programs = (program for program in starts if all(labels.get(label) == value for label, value in program))
        source = _sorted_pairs(labels, self._varying_labels[name])
        # If several programs match, the one with the most labels wins. A start of 0 means that it is unknown.
        start_ns = starts.get(max(programs, key=len, default=()), 0)
        return StreamPoint(
            stream=_sorted_pairs(labels, self._replica_labels),
            source=source,
            start_ns=start_ns,
            program=source,
            program_start_ns=start_ns,
            at_ns=sample.at_ms * 1_000_000,
            values=(round(sample.value),),
            settles_ns=SETTLES_NS,
            replica=",".join(labels.get(name, "") for name in sorted(self._replica_labels & labels.keys())),
        )


def _sorted_pairs(labels: Labels, without: frozenset[str]) -> ScrapeLabels:
    return tuple(sorted(pair for pair in labels.items() if pair[0] not in without))


def _instance_of(labels: Labels) -> tuple[str, str]:
    return labels.get("job", ""), labels.get("instance", "")


def _outcome_of_label(label_value: str, rule: CounterRule) -> Outcome | None:
    if label_value in rule.outcomes:
        return rule.outcomes[label_value]
    if label_value in frozenset(Outcome):
        return Outcome(label_value)
    status = parse_status(label_value)
    return outcome_of_code(label_value) if status is None else outcome_of(status, None, None)[0]
