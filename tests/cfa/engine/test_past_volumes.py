"""An engine reads last week's requests from a real collector."""

import time

import pytest

from cfa import process
from cfa.detectors.traffic.stops.expectation import expected_rate
from cfa.engine import past_volumes
from cfa.state.database import EngineDatabase
from collector.config import CollectorConfig
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.categories import Source
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import FeedEntry, ScrapeState
from tests.cfa.process_support import config_for
from tests.cfa.shell_world import eventually, running
from tests.collector import samples
from tests.collector.past_requests import write_past_requests
from tests.ports import free_port

API = MonitoredService(name="api", objective=0.999, part_labels={"servers": ""}, polled_sources=frozenset(["servers"]))


@pytest.mark.slow
async def test_traffic_is_expected_right_after_an_upgrade(tmp_path, monkeypatch):
    monkeypatch.setattr(past_volumes, "POLL_SECONDS", 0.05)
    now = time.time()
    starts = range(interval_of(now) - 8 * 86_400, interval_of(now) - 900, 300)
    idle_days = range(starts.start + 2 * 86_400, starts.start + 4 * 86_400)
    busy = [start for start in starts if start not in idle_days]
    write_past_requests(tmp_path / "ledger", busy, {"api/acme": (500, 1), "api/birch": (99, 0)})
    collector = CollectorConfig(port=free_port(), data_dir=tmp_path / "ledger")
    config = config_for(tmp_path, f"http://127.0.0.1:{collector.port}")
    config = config.model_copy(update={"inventory": Inventory({"api": API})})

    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        async with process.build(config, database, process.Ports()) as built, samples.running(collector):
            evaluator = built.engine.evaluator
            evaluator.recorder.record_traffic("api", starts.start, starts.stop)
            target = ScrapeState(target="api/a", zone="", role="server", up=True, at=now)
            entry = FeedEntry(cursor=0, received_at=now, host="", zone="", source=Source.SERVER, targets=(target,))
            evaluator.step(entry)
            evaluator.step(entry)
            volume = evaluator.traffic.state().services["api"].stops.flows["servers"].volume
            async with running(built.jobs["past-volumes"]()):
                await eventually(lambda: volume.intervals, 60)

    assert expected_rate(volume, now) == 599 / 300  # the good ones
