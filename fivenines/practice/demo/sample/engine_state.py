"""Write the database that the alarm engine would have after watching the sample history (shell)."""

import tempfile
from pathlib import Path

import numpy as np

from cfa.dynamodb.tables.counter_set import CounterSet
from cfa.dynamodb.tables.table_index import VANTAGES
from cfa.engine.evaluator import Evaluator
from cfa.state.database import Commit, EngineDatabase, Snapshot
from cfa.statistics.cube import NO_NODE, SIDES, path_of
from cfa.statistics.intake import CanaryStatistics
from cfa.statistics.request_windows import RequestWindows
from cfa.statistics.windows import BAD, GOOD, KINDS
from cfa.uptime.record import WatchedTime
from cfa.uptime.terms import TermsHistory
from fivenines.config import Config
from fivenines.practice.demo.sample.counts import SampleCounts
from fivenines.practice.demo.sample.records import SampleRecords
from fivenines.practice.demo.shop.names import SERVICE, SERVICES
from fivenines_core.io.default_paths import ENGINE_DATABASE
from fivenines_core.model.spans import Span
from fivenines_core.wire.arrays import Ints
from fivenines_core.wire.categories import Source
from fivenines_core.wire.interval import INTERVALS_PER_HOUR
from fivenines_core.wire.marks import NEVER


def write_sample_engine_state(config: Config) -> None:
    """Write the database, if this demo has sample history and no database yet. An interrupted attempt leaves none."""
    until = config.cfa.inventory.sample_until
    path = config.cfa.data_dir / ENGINE_DATABASE
    if until is None or path.exists():
        return
    counts = SampleCounts(config, until)
    records = [SampleRecords(outage, counts, config) for outage in counts.outages]
    incidents = [each.incident() for each in records]
    commit = Commit(
        incidents=tuple((incident.timeline[-1].at, incident) for incident in incidents),
        outages=tuple(outage for each in records for outage in each.outages_of_checks()),
        failing_times=tuple(time for each in records for time in each.failing_times()),
        deployments=tuple(deployment for outage in counts.outages for deployment in outage.deployments),
        snapshot=Snapshot(cursor=0, received_at=NEVER, judgement=_evaluator(config, counts).snapshot(), answered=b"[]"),
    )
    terms = TermsHistory((), config.cfa.inventory.renames).changes(config.cfa, counts.starts.start)
    with tempfile.TemporaryDirectory(dir=path.parent) as folder:
        draft = Path(folder) / path.name
        with EngineDatabase(draft) as database:
            database.apply(commit, until)
            database.add_terms(list(terms))
        draft.rename(path)


def _evaluator(config: Config, counts: SampleCounts) -> Evaluator:
    """Return an evaluator that has the watched time and the rolling counts, but no evidence of any failure."""
    evaluator = Evaluator(config.cfa)
    span: Span = (counts.starts.start, counts.starts.stop)
    checked = {name: [span] for name in SERVICES}
    evaluator.recorder.watched = WatchedTime(running=[span], services=checked, traffic={SERVICE: [span]})
    _add_probes(evaluator.statistics, counts)
    _add_requests(evaluator.requests, counts)
    _add_tables(evaluator.require_counters().counter_set, counts)
    return evaluator


def _by_hour(counts: SampleCounts) -> tuple[range, Ints]:
    """Return the start of each hour, and the counts by ``[hour, series, kind]``."""
    hours = counts.starts[::INTERVALS_PER_HOUR]
    by_kind = np.zeros((len(hours), len(counts.series), KINDS), np.int64)
    by_kind[..., BAD] = counts.failed.reshape(len(hours), INTERVALS_PER_HOUR, -1).sum(axis=1)
    by_kind[..., GOOD] = counts.attempts * INTERVALS_PER_HOUR - by_kind[..., BAD]
    return hours, by_kind


def _add_probes(statistics: CanaryStatistics, counts: SampleCounts) -> None:
    """Add each series of probes to the rolling windows of all its scopes.

    The cube calls a scope a *node*. ``cube.membership[path]`` lists a path's nodes, with ``NO_NODE`` in unused places,
    and ``cube.side[path]`` says whether the path reads or writes.
    """
    cube = statistics.cube
    probed = {index: series for index, series in enumerate(counts.series) if series.source is Source.CANARY}
    paths = {index: cube.path_index(path_of(series)) for index, series in probed.items()}
    statistics.reserve()  # make room for the scopes that the new paths have added
    hours, by_series = _by_hour(counts)
    by_scope = np.zeros((len(hours), len(cube.nodes), len(SIDES), KINDS), np.int64)
    for index, path in paths.items():
        for node in set(cube.membership[path].tolist()) - {NO_NODE}:
            by_scope[:, node, cube.side[path]] += by_series[:, index]
    statistics.windows.advance(counts.starts.stop)
    for hour, added in zip(hours, by_scope, strict=True):
        statistics.windows.add(hour, added)


def _add_requests(requests: RequestWindows, counts: SampleCounts) -> None:
    """Add the requests of all tenants to the rolling windows of their service."""
    hours, by_series = _by_hour(counts)
    requests.windows.advance(counts.starts.stop)
    for source in VANTAGES:
        of_tenants = [series.source is source and series.part is not None for series in counts.series]
        for hour, by_kind in zip(hours, by_series[:, of_tenants].sum(axis=1), strict=True):
            requests.add(SERVICE, source, hour, by_kind)


def _add_tables(counter_set: CounterSet, counts: SampleCounts) -> None:
    """Add each series of servers and clients to the rolling counts of its table."""
    rows = {}
    for index, series in enumerate(counts.series):
        if series.source in VANTAGES and series.part is None:
            subject = counter_set.table_index.register(VANTAGES.index(series.source), series.resource)
            # The counter set has one row for each side (read or write) of each table.
            rows[index] = len(SIDES) * subject + SIDES.index(series.operation.side)
    counter_set.reserve()
    hours, by_series = _by_hour(counts)
    by_row = np.zeros((len(hours), KINDS, counter_set.tables.rows), np.int64)
    for index, row in rows.items():
        by_row[..., row] = by_series[:, index]
    counter_set.tables.rings.advance(counts.starts.stop)
    for hour, added in zip(hours, by_row, strict=True):
        counter_set.tables.rings.add(hour, tuple(added))
