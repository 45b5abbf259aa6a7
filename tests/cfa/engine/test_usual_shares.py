"""A starting engine reads the usual shares from a real collector."""

import time

import pytest

from cfa import process
from cfa.detectors.traffic.model.report import WHOLE
from cfa.engine import usual_shares
from cfa.state.database import EngineDatabase
from collector.config import CollectorConfig
from fivenines_core.model.inventory import Inventory, MonitoredService
from tests.cfa.process_support import config_for
from tests.cfa.shell_world import eventually, running
from tests.collector import samples
from tests.collector.past_requests import write_past_requests
from tests.ports import free_port

LABELS = {"api": {"servers": "route", "clients": "route"}, "mail": {"servers": ""}}
SERVICES = {name: MonitoredService(name=name, objective=0.999, part_labels=labels) for name, labels in LABELS.items()}


@pytest.mark.slow
async def test_they_are_read_once_the_collector_is_there(tmp_path, monkeypatch, caplog):
    caplog.set_level("INFO")
    monkeypatch.setattr(usual_shares, "RETRY_SECONDS", 0.05)
    hour = (int(time.time()) // 3600 - 50) * 3600
    counts = {"api/home": (100, 0), "api/old": (0, 5), "mail/requests": (63, 1)}
    write_past_requests(tmp_path / "ledger", (hour, hour + 1800), counts)
    collector = CollectorConfig(port=free_port(), data_dir=tmp_path / "ledger")
    config = config_for(tmp_path, f"http://127.0.0.1:{collector.port}")
    config = config.model_copy(update={"inventory": Inventory(SERVICES)})

    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        async with process.build(config, database, process.Ports()) as built, running(built.jobs["usual-shares"]()):
            evaluator = built.engine.evaluator
            await eventually(lambda: "cannot read the usual shares" in caplog.text, 60)
            async with samples.running(collector):
                await eventually(lambda: not evaluator.services_without_usual_shares(), 60)

    services = evaluator.traffic.state().services
    assert [source.tracked.usual.above_zero for source in services["api"].sources.values()] == [{"old": 1}] * 2
    assert [source.tracked.usual.of(WHOLE) for source in services["mail"].sources.values()] == [1 / 64]
