"""One process's counters at one moment (pure)."""

from collections.abc import Mapping
from functools import cached_property
from typing import NamedTuple

import msgspec

from collector.scrape.exposition import ScrapedPage


class StartTime(NamedTuple):
    """The labels and the value of a process's start time, which together identify it."""

    labels: str
    at: float


class ProcessSnapshot(msgspec.Struct, frozen=True, array_like=True, dict=True):
    """One process's counters at one moment, as values by sorted label set.

    ``buckets`` holds the duration histogram's samples, which have the label ``le``. ``started_at`` is the process's
    start time in epoch seconds, and ``start_labels`` are that metric's labels. Unknown numbers are 0.
    """

    start_labels: str
    counters: dict[str, float]
    buckets: dict[str, float]
    timestamps: dict[str, float]
    """The times of the samples that have their own, in epoch seconds."""
    started_at: float = 0.0
    cpu_seconds: float = 0.0
    build: str = "{}"
    """The labels of the process's build-info metric."""
    ended_websockets: Mapping[str, float] = {}
    """For each sample of Envoy's resets, how many WebSockets have ended; see :mod:`collector.scrape.websockets`."""

    @property
    def start(self) -> StartTime:
        """The process's identity."""
        return StartTime(self.start_labels, self.started_at)

    @cached_property
    def counts(self) -> ScrapedPage:
        """The counters and buckets as one page, since a restart resets them together."""
        return ScrapedPage(counters=self.counters | self.buckets if self.buckets else self.counters)
