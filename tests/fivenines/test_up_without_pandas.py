"""pandas is installed, and nothing that `up` runs imports it: not even pyarrow, which does so on most conversions."""

import subprocess
import sys
from pathlib import Path

import pytest

PROGRAM = """
import asyncio, importlib, pkgutil, sys
from functools import partial
from pathlib import Path

import fivenines.cli
for package in ("canary", "cfa", "collector", "dashboards", "fivenines.embedded"):
    for module in pkgutil.walk_packages(importlib.import_module(package).__path__, f"{package}."):
        if not module.name.endswith("__main__"):
            importlib.import_module(module.name)

import numpy as np
from collector.ledger.exclusion import Exclusion
from collector.ledger.ledger import Ledger
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import Reading
from fivenines_core.wire.totals import KINDS, TRAFFIC_KINDS
from tests.collector.dynamodb.bulk.frames import NOW, counts, names, open_storage
from tests.collector.history.history_samples import DAY, SERIES
from tests.collector.ledger.sealing_world import World


async def keep_a_day(folder):
    world = World(folder)
    await world.ingest([Reading(series=one, at=DAY + at, counts={Outcome.SUCCESS: 1}) for one in SERIES for at in (0, 86399)])
    await world.seal(DAY + 100_000)
    await world.keep(DAY + 30 * 86400)
    assert world.history.storage.list("daily")
    exclusion = Exclusion(start=DAY, end=DAY + 300, where=(), reason="test", who="ada", made_at=DAY + 30 * 86400)
    await world.writer.work(partial(Ledger.exclude, statement=exclusion))
    await world.keep(DAY + 30 * 86400)
    await world.seal(DAY + 30 * 86400)
    for kind in KINDS:
        assert (await world.reader.totals(kind, DAY, DAY + 86400)).key.size or kind in TRAFFIC_KINDS  # it has only probes
    assert await world.reader.availability(DAY + 600, DAY + 86400, where={"table": SERIES[0].resource})
    assert await world.rows()
    await world.close()


asyncio.run(keep_a_day(Path(sys.argv[1], "collector")))
store = open_storage(Path(sys.argv[1]))
store.apply([names("a", range(4))], at=NOW)
for version in (1, 2):
    store.apply([counts("a", version, NOW, {"success": {0: 5}})], at=NOW)
    start = next(iter(store.admission.open_intervals))
    store.finish_sealing(store.seal(start, *store.begin_sealing(start)))
assert store.sealed.read_rows(start, np.zeros(1, np.uint32))[0] == 2
print("pandas" in sys.modules)
"""


@pytest.mark.slow
def test_writing_and_reading_the_history_does_not_import_pandas(tmp_path: Path) -> None:
    root = Path(__file__).parents[2]
    done = subprocess.run(
        [sys.executable, "-c", PROGRAM, tmp_path], cwd=root, capture_output=True, text=True, check=False
    )
    assert done.stdout.strip() == "False", done.stderr
