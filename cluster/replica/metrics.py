"""A storage node's metrics for its replicas, requests, log and archive (shell).

Gauges are read from the groups when the metrics are scraped, so that an idle node spends nothing on them.
"""

from collections import Counter as Tally
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass

from prometheus_client import CollectorRegistry, Counter, ProcessCollector
from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.registry import Collector

from cluster.archive.agent import ArchiveView
from cluster.contract.build import build_version
from cluster.contract.counters import Counts, Durations

_FSYNC_BUCKETS = (0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5)


@dataclass(frozen=True, slots=True, kw_only=True)
class GroupView:
    """One replica, as shown in metrics and in ``GET /state``.

    * ``committed``, ``applied`` and ``last`` are positions in its log.
    * ``lag`` counts the entries that the leader has reported as committed, but that are not applied here.
    * ``serving`` is True if it leads under a valid lease, and has applied all that earlier leaders committed.
    * ``votes`` is True if it is a member of its group, and has not lost its saved state.
    * ``kept`` is ``items``, ``log`` (a log replica) or ``nothing`` (the items are being fetched).
    * ``members`` is the latest membership committed here.
    """

    group: str
    table: str
    partition: str
    role: str
    leader: str | None
    ballot: int
    committed: int
    applied: int
    last: int
    lag: int
    serving: bool
    kept: str = "items"
    votes: bool = True
    members: tuple[str, ...] = ()


class _Groups(Collector):
    def __init__(self, views: Callable[[], Iterable[GroupView]]) -> None:
        self._views = views

    def collect(self) -> Iterator[Metric]:
        labels = ["table", "partition"]
        leader = GaugeMetricFamily("store_leader", "1 on the replica that leads and serves", labels=labels)
        applied = GaugeMetricFamily("store_replica_applied_lsn", "LSN applied to the items", labels=labels)
        lag = GaugeMetricFamily("store_replica_lag_entries", "log entries known but not applied", labels=labels)
        states = GaugeMetricFamily("store_groups", "replicas by role", labels=["role"])
        roles: Tally[str] = Tally(follower=0, candidate=0, leader=0)
        for view in self._views():
            label_values = [view.table, view.partition]
            leader.add_metric(label_values, float(view.serving))
            applied.add_metric(label_values, view.applied)
            lag.add_metric(label_values, view.lag)
            roles[view.role] += 1
        for role, count in roles.items():
            states.add_metric([role], count)
        yield from (leader, applied, lag, states)


class _Archive(Collector):
    def __init__(self, views: Callable[[], Iterable[ArchiveView]], spent: Callable[[], float]) -> None:
        self._views, self._spent = views, spent

    def describe(self) -> Iterator[Metric]:
        """Tell the registry the metrics' names, so that a scrape can filter by name."""
        return self.collect()

    def collect(self) -> Iterator[Metric]:
        labels = ["table", "partition"]
        age = GaugeMetricFamily(
            "store_archive_oldest_unarchived_age_seconds",
            "age of the oldest committed entry that is not archived and verified here",
            labels=labels,
        )
        size = GaugeMetricFamily("store_archive_unarchived_bytes", "committed, not archived", labels=labels)
        stopped = GaugeMetricFamily(
            "store_archive_stopped", "1 while the archive and this replica differ: no truncation", labels=labels
        )
        for view in self._views():
            label_values = [view.table, view.partition]
            age.add_metric(label_values, round(view.oldest_age_seconds, 3))
            size.add_metric(label_values, view.unarchived_bytes)
            stopped.add_metric(label_values, float(view.stopped))
        budget = GaugeMetricFamily(
            "store_wal_budget_ratio", "share of the write-ahead log's budget that is spent; writes are shed at 0.95"
        )
        budget.add_metric([], self._spent())
        yield from (age, size, stopped, budget)


class ArchiveCounts:
    """The counters of a node's archive agent (:class:`cluster.archive.agent.Counts`)."""

    def __init__(self, registry: CollectorRegistry) -> None:
        self._segments = Counter("store_archive_segments", "segments archived by this node", registry=registry)
        self._mismatches = Counter(
            "store_archive_verify_mismatch",
            "archived objects that are damaged or differ from the log here",
            registry=registry,
        )
        self._gaps = Counter(
            "store_archive_gap", "holes in the archive that no replica could fill any more", registry=registry
        )

    def segment_archived(self) -> None:
        """Count a segment of the log that this node has archived."""
        self._segments.inc()

    def mismatch(self) -> None:
        """Count an archived object that is damaged, or differs from the local log."""
        self._mismatches.inc()

    def gap(self) -> None:
        """Count a hole in the archive that no replica can fill any more."""
        self._gaps.inc()


class NodeMetrics:
    """The counters of one storage node, in a registry of its own."""

    def __init__(self, node: str, zone: str, views: Callable[[], Iterable[GroupView]]) -> None:
        self.registry = CollectorRegistry()
        self.requests = Counts(
            "store_replica_requests",
            "requests answered by this replica",
            ["table", "partition", "operation", "outcome"],
        )
        self.registry.register(self.requests)
        self.redirects = Counter("store_redirects", "requests sent on to the leader", registry=self.registry)
        self.elections = Counter("store_elections", "elections won by this node", registry=self.registry)
        self.snapshots = Counter("store_snapshots", "snapshots fetched by this node", registry=self.registry)
        self.corrupt = Counter("store_corrupt_items", "items found damaged when read", registry=self.registry)
        fsyncs = Durations("store_wal_fsync_seconds", "time of one WAL fsync", (), _FSYNC_BUCKETS)
        self.registry.register(fsyncs)
        self.fsync = fsyncs.of()  # the histogram's only series, since it has no labels
        self.splits = Counter("store_splits", "partitions sealed for a split", ["table"], registry=self.registry)
        self.split_decisions = Counter(
            "store_split_decisions",
            "hot or large partitions: split, or the reason why not",
            ["table", "cause", "decision"],
            registry=self.registry,
        )
        self.archive = ArchiveCounts(self.registry)
        # The version, node and zone are exported as the labels of one gauge, whose value is always 1.
        self.registry.register(_Build(node, zone))
        self.registry.register(_Groups(views))
        ProcessCollector(registry=self.registry)

    def show_archive(self, views: Callable[[], Iterable[ArchiveView]], spent: Callable[[], float]) -> None:
        """Register the archive's gauges. ``spent`` returns the used fraction of the write-ahead log's disk budget."""
        self.registry.register(_Archive(views, spent))

    def forget(self, table: str, partition: str) -> None:
        """Drop the series of a partition that is gone."""
        self.requests.forget(table, partition)


class _Build(Collector):
    def __init__(self, node: str, zone: str) -> None:
        self._labels = [build_version(), node, zone]

    def collect(self) -> Iterator[Metric]:
        build = GaugeMetricFamily("store_build_info", "always 1", labels=["version", "component", "zone"])
        build.add_metric(self._labels, 1)
        yield build
