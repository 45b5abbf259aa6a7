"""Prometheus remote write 1.0, in: which counters count for whom (pure).

Source: the remote-write specification 1.0 and ``prompb/types.proto``. Samples of a series come in order of time and come again
when a sender retries; the protocol gives them no other identity than series and time.
"""

import struct
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from math import isfinite

from collector.config.customers import CounterRule, CustomersConfig
from collector.customers.counting import Meaning
from collector.customers.protobuf import ProtobufError, double, fields, message, signed, text
from collector.customers.streams import Point
from collector.customers.vocabulary import operation_of_label, outcome_of, outcome_of_code, status_of, table_of
from fivenines_core.wire.observation import Level, Outcome

SERIES_MAX = 50_000
LABELS_MAX = 64
SAMPLES_MAX = 10_000
STALE = struct.pack("<Q", 0x7FF0000000000002)
"""The NaN that says that a series has ended, as a sample's bytes."""

TYPE = "__type__"
"""The label that Prometheus has for a metric's type, where it adds one."""
GAUGE = 2
"""``MetricMetadata.MetricType`` of ``prompb/types.proto``; Prometheus tells it once a minute."""

START = "process_start_time_seconds"
"""A gauge of every instrumented program: when it is sent along, its counters are known to have begun at nought then.

It has the labels of its target, and no others: so has each of the program's series, beside its own.
"""
STARTS_MAX = 10_000
TARGETS_MAX = 100
"""Programs that have job and instance in common: those of several clusters."""
SETTLES_NS = 120 * 10**9
"""After a first contact, a program's series may arrive one after the other for so long."""

Labels = Mapping[str, str]
Target = tuple[tuple[str, str], ...]
"""Labels that a program's series have in common, in order."""


@dataclass(frozen=True, slots=True)
class Sample:
    """``value`` None: the series has ended (a staleness marker)."""

    at_ms: int
    value: float | None


def read(body: bytes) -> Iterator[tuple[Labels, tuple[Sample, ...]]]:
    """The series of a ``WriteRequest``, uncompressed; raises :class:`ProtobufError`.

    What it says of a metric's type is a series without samples, with the label :data:`TYPE`.
    """
    count = 0
    for field, value in fields(memoryview(body)):
        if field == 1:
            count += 1
            if count > SERIES_MAX:
                raise ProtobufError(f"more than {SERIES_MAX} series")
            yield _series(message(value))
        elif field == 3:
            said = dict(fields(message(value)))
            if said.get(1) == GAUGE:
                yield {"__name__": text(said.get(2, memoryview(b""))), TYPE: "gauge"}, ()


def _series(data: memoryview) -> tuple[Labels, tuple[Sample, ...]]:
    labels: dict[str, str] = {}
    samples = []
    for field, value in fields(data):
        if field == 1:
            pair = {part: text(word) for part, word in fields(message(value)) if part in (1, 2)}
            labels[pair.get(1, "")] = pair.get(2, "")
            if len(labels) > LABELS_MAX:
                raise ProtobufError(f"more than {LABELS_MAX} labels")
        elif field == 2:
            samples.append(_sample(message(value)))
            if len(samples) > SAMPLES_MAX:
                raise ProtobufError(f"more than {SAMPLES_MAX} samples of a series")
    return labels, tuple(samples)


def _sample(data: memoryview) -> Sample:
    at, value, ended = 0, 0.0, False
    for field, found in fields(data):
        if field == 1:
            value, ended = double(found), bytes(message(found)) == STALE
        elif field == 2:
            at = signed(found)
    return Sample(at, None if ended else value)


class Rules:
    """The configured counters, by metric; and when the programs behind them began."""

    def __init__(self, config: CustomersConfig) -> None:
        self._rules = {rule.metric: rule for rule in config.counters}
        self._replica_labels = frozenset(config.replica_labels)
        self._asked = {
            rule.metric: self._replica_labels | {rule.table_label, rule.operation_label, rule.outcome_label}
            for rule in config.counters
        }
        """By metric: labels that differ from request to request, and those by which a pair of Prometheus servers differs."""
        self._starts: dict[tuple[str, str], dict[Target, int]] = {}
        self._gauges: set[str] = set()

    def meaning_of(self, labels: Labels) -> Meaning | str:
        """What a series counts, or why it is not taken: ``other_metric``, ``not_a_counter``."""
        rule = self._rules.get(labels.get("__name__", ""))
        if rule is None:
            return "other_metric"
        if rule.metric in self._gauges:
            return "not_a_counter"
        return Meaning(
            customer=labels.get(rule.customer_label, ""),
            zone=labels.get(rule.zone_label, ""),
            table=table_of(labels.get(rule.table_label, "")),
            operation=operation_of_label(labels.get(rule.operation_label, "")),
            level=Level(rule.level),
            outcome=_outcome(labels.get(rule.outcome_label, ""), rule),
        )

    def learn(self, labels: Labels, samples: tuple[Sample, ...]) -> None:
        """Note when a program began, or that a metric is a gauge, if this is the series that says so."""
        if labels.get(TYPE) == "gauge" and labels.get("__name__") in self._rules:
            self._gauges.add(labels["__name__"])
        if labels.get("__name__") == START and samples and samples[-1].value is not None:
            if len(self._starts) >= STARTS_MAX:
                self._starts.clear()
            starts = self._starts.setdefault(_instance_of(labels), {})
            if len(starts) >= TARGETS_MAX:
                starts.clear()
            starts[_pairs(labels, self._replica_labels | {"__name__"})] = int(
                max(0.0, min(samples[-1].value, 2**33)) * 1e9
            )

    def point_of(self, labels: Labels, sample: Sample) -> Point | str:
        """The point of its stream; or ``stale``, ``not_a_count``."""
        if sample.value is None:
            return "stale"
        if not isfinite(sample.value) or not 0 <= sample.value < 2**63:
            return "not_a_count"
        name = labels["__name__"]
        starts = self._starts.get(_instance_of(labels), {})
        targets = (one for one in starts if all(labels.get(label) == word for label, word in one))
        return Point(
            stream=_pairs(labels, self._replica_labels),
            source=_pairs(labels, self._asked[name]),
            start_ns=starts.get(max(targets, key=len, default=()), 0),
            at_ns=sample.at_ms * 1_000_000,
            values=(round(sample.value),),
            settles_ns=SETTLES_NS,
            replica=",".join(labels.get(name, "") for name in sorted(self._replica_labels & labels.keys())),
        )


def _pairs(labels: Labels, without: frozenset[str]) -> Target:
    return tuple(sorted(pair for pair in labels.items() if pair[0] not in without))


def _instance_of(labels: Labels) -> tuple[str, str]:
    return labels.get("job", ""), labels.get("instance", "")


def _outcome(word: str, rule: CounterRule) -> Outcome | None:
    if word in rule.outcomes:
        return rule.outcomes[word]
    if word in frozenset(Outcome):
        return Outcome(word)
    status = status_of(word)
    return outcome_of_code(word) if status is None else outcome_of(status, None, None)[0]
