"""Write the configuration and a quarter's state of 1,000 services, for :mod:`benchmarks.budget`.

Every service has a check and an outage a week, and fivenines restarts once a week. A fifth also have servers that count
ten requests a second, with their durations, and a latency objective. Packing an interval is slow, so the counts repeat,
and the outages are only in the engine's record.
"""

import contextlib
import json
from collections.abc import Iterator
from itertools import cycle
from pathlib import Path

import numpy as np

from benchmarks.figures import ERROR_SHARE
from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.state.database import Commit, EngineDatabase, Snapshot
from cfa.uptime.record import MEMORY_SECONDS, RecordedOutage, WatchedTime
from cfa.uptime.terms import TermsHistory
from collector.ledger import columns
from collector.ledger.ledger import Ledger
from collector.ledger.series_numbers import SeriesRegistry
from fivenines.config import Config
from fivenines_core.model.spans import Stretch, subtract
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.latency_limit import buckets_within
from fivenines_core.wire.series import Series
from tests.ports import free_port

NAMES = [f"service-{number:05}" for number in range(1_000)]
COUNTED = NAMES[::5]
END = 1_798_718_400
"""31 December 2026, 12:00 UTC."""
START = END - int(MEMORY_SECONDS)
WEEK = 7 * 86_400
OUTAGE_SECONDS = 120
RESTART_SECONDS = 60
LIMIT_MS = 300
SLOW_SHARE = 0.005
PROBES_PER_INTERVAL = 5
REQUESTS_PER_INTERVAL = 3_000
DIFFERENT_INTERVALS = 211


def write_config(path: Path) -> None:
    """Write the configuration, with free ports. Nothing probes or scrapes its URLs."""
    nobody = f"http://127.0.0.1:{free_port()}"
    counters = {"scrape": f"{nobody}/metrics", "total": "seconds_count", "bad": 'code=~"5.."', "duration": "seconds"}
    common = {"url": nobody, "every": "1m", "objective": "99.9 %", "window": "quarter"}
    counted = common | {"counters": counters, "slow": {"limit": f"{LIMIT_MS} ms", "objective": "99 %"}}
    services = dict.fromkeys(NAMES, common) | dict.fromkeys(COUNTED, counted)
    collector_port = free_port()
    state = path.parent / ".fivenines"
    settings = {
        "services": services,
        "state_dir": str(state),
        "collector": {"port": collector_port, "data_dir": str(state / "collector")},
        "cfa": {"port": free_port(), "data_dir": str(state / "cfa"), "collector": f"http://127.0.0.1:{collector_port}"},
    }
    path.write_text(json.dumps(settings), encoding="utf-8")


def write_state(config: Config) -> None:
    """Write the ledger as sealing does, and the engine's record."""
    with contextlib.closing(Ledger(config.collector.data_dir)) as ledger, ledger.transaction() as database:
        registry = SeriesRegistry(database)
        registry.intern_all(_all_series())
        summary_ids = registry.map_to_summary_ids()
        dice = np.random.default_rng(0)
        tables = (_interval(dice) for _ in range(DIFFERENT_INTERVALS))
        packed = [(columns.pack_table(columns.regroup(each, summary_ids)), columns.pack_table(each)) for each in tables]
        for at, bodies in zip(range(START, END, INTERVAL_SECONDS), cycle(packed), strict=False):
            database.execute("INSERT INTO sealed VALUES (?, 1, ?, ?, ?, 'first')", (at, at + 900, *bodies))
    with EngineDatabase(config.cfa.data_dir / "cfa.sqlite") as database:
        database.apply(Commit(outages=tuple(_outages()), snapshot=_snapshot(config.cfa)), END)
        database.add_terms(list(TermsHistory((), config.cfa.inventory.renames).changes(config.cfa, START)))


def _all_series() -> Iterator[Series]:
    check = OperationClass.CHECK
    for name in NAMES:
        yield Series(source=Source.CANARY, host="canary", zone="local", operation=check, resource=name, check=name)
    for name in COUNTED:
        yield Series(source=Source.SERVER, host=f"{name}/0", zone="", operation=check, resource=name)


def _interval(dice: np.random.Generator) -> columns.Table:
    """Return the counts of one interval, in the order of :func:`_all_series`."""
    of_checks = np.zeros(len(NAMES), np.int64)
    failed = np.append(of_checks, dice.binomial(REQUESTS_PER_INTERVAL, ERROR_SHARE, len(COUNTED)))
    good = np.repeat([PROBES_PER_INTERVAL, REQUESTS_PER_INTERVAL], [len(NAMES), len(COUNTED)]) - failed
    slow = dice.binomial(good, SLOW_SHARE)
    table = np.zeros((columns.COLUMNS, len(good)), np.int64)
    table[columns.ID] = np.arange(len(good)) + 1
    table[columns.FIRST_COUNT + OUTCOMES.index(Outcome.SUCCESS)] = good
    table[columns.FIRST_COUNT + OUTCOMES.index(Outcome.SERVER_FAULT)] = failed
    first_slow_bucket = columns.FIRST_COUNT + len(OUTCOMES) + buckets_within(LIMIT_MS)
    table[first_slow_bucket - 1] = good - slow
    table[first_slow_bucket] = slow
    return table


def _outages() -> Iterator[RecordedOutage]:
    for number, name in enumerate(NAMES):
        for at in range(START + WEEK * number // len(NAMES), END - OUTAGE_SECONDS, WEEK):
            stretches = (Stretch(at, at + OUTAGE_SECONDS),)
            yield RecordedOutage(id=f"{at} {name}", service=name, started_at=at, stretches=stretches)


def _snapshot(config: CfaConfig) -> Snapshot:
    evaluator = Evaluator(config)
    running = subtract([(START, END)], [(at, at + RESTART_SECONDS) for at in range(START + WEEK, END, WEEK)])
    evaluator.recorder.watched = WatchedTime(
        running=running,
        receiving=list(running),
        services={name: [(START, END)] for name in NAMES},
        traffic={name: list(running) for name in COUNTED},
    )
    return Snapshot(cursor=0, received_at=END, judgement=evaluator.snapshot(), answered=b"[]")
