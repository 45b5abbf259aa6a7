"""The shortcuts that the statistics take with many series change no count."""

import msgspec
import numpy as np

from cfa.config import CfaConfig
from cfa.migrations.snapshots.sections import OLD_SLOTS, upgrade_matrix
from cfa.statistics import intake
from cfa.statistics.matrix import LATENCY, StatusMatrix
from cfa.statistics.packing import pack
from cfa.statistics.windows import RollingWindows
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.counts import BUCKETS
from fivenines_core.wire.series import FeedEntry, Reading, Series

START = 1_764_000_000


def test_updating_only_the_scopes_of_an_entry_gives_the_same_windows(monkeypatch):
    sender = {"source": Source.CANARY, "host": "az1-canary-1", "zone": "az1"}
    readings = [
        Reading(
            series=Series(**sender, operation=operation, resource=f"t{n}", check=f"e{n % 3}"),
            at=START - 4 * n,
            counts={Outcome.SUCCESS: n, Outcome.TIMEOUT: n % 2},
        )
        for n in range(1, 9)
        for operation in (OperationClass.CHECK, OperationClass.WRITE)
    ]
    states = []
    for limit in (0, 10**6):
        monkeypatch.setattr(intake, "MAX_DENSE_NODES", limit)
        statistics = intake.CanaryStatistics(CfaConfig())
        statistics.advance(START)
        statistics.ingest(FeedEntry(cursor=1, received_at=START, readings=tuple(readings), **sender), trusted=True)
        assert statistics.windows.sums[0, 0].sum() == 80
        states.append(statistics.windows.state())
    assert states[0] == states[1]


def test_a_snapshot_has_every_change_since_the_one_before():
    counts = np.ones((2, 2, 3), np.int64)
    changes = [
        lambda windows: windows.advance(START),
        lambda windows: windows.add(START, counts),
        lambda windows: windows.add(START - 3_000, counts, np.array([5, 9])),
        lambda windows: windows.exclude(START, counts),
        lambda windows: windows.reserve(100),
        lambda windows: windows.advance(START + 1_000),
        lambda windows: windows.set_back(500),
    ]
    saved_often = RollingWindows()
    for done, change in enumerate(changes, start=1):
        change(saved_often)
        saved_once, restored = RollingWindows(), RollingWindows()
        for each in changes[:done]:
            each(saved_once)
        restored.load(msgspec.msgpack.decode(msgspec.msgpack.encode(saved_often.state())))
        assert restored.state() == saved_once.state()


def test_the_dense_matrix_of_an_older_snapshot_is_read():
    slots = np.zeros((OLD_SLOTS, 16, LATENCY + BUCKETS), np.int32)
    slots[START % OLD_SLOTS, 0, 0], slots[(START - 59) % OLD_SLOTS, 0, 1], slots[(START - 60) % OLD_SLOTS, 0, 1] = (
        7,
        2,
        1,
    )
    matrix, cell = StatusMatrix(), ["az1", "shop", "check", "fresh"]
    stored = {"cells": [cell], "last_at": [START], "second": START, "slots": pack(slots)}
    upgrade_matrix(stored)
    matrix.load(stored)
    assert [(row["good"], row["bad"]) for row in matrix.view(START, 0.001)] == [(7, 2)]
