"""An engine applies burn-rate rules to the requests in a real collector's ledger."""

import time

import pytest

from cfa import process
from cfa.detectors.rules import burn_rates as detector
from cfa.engine.evaluator import Evaluator
from cfa.services import burn_rates
from cfa.state.database import EngineDatabase
from collector.config import CollectorConfig
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.interval import interval_of
from tests.cfa.process_support import config_for
from tests.cfa.shell_world import eventually, running
from tests.collector import samples
from tests.collector.past_requests import write_past_requests
from tests.ports import free_port

SERVICES = {
    name: MonitoredService(name=name, objective=objective, part_labels={"servers": ""})
    for name, objective in (("api", 0.999), ("lax", 0.9))
}


@pytest.mark.slow
async def test_a_file_of_rules_pages_at_the_services_own_objective_until_it_is_turned_off(tmp_path, monkeypatch):
    monkeypatch.setattr(burn_rates, "POLL_SECONDS", 0.05)
    monkeypatch.setattr(detector, "WAIT_SECONDS", 0.0)
    end = interval_of(time.time())
    starts = range(end - 7_200, end, 300)
    write_past_requests(tmp_path / "ledger", starts, {"api/acme": (980, 20), "lax/acme": (980, 20)})
    collector = CollectorConfig(port=free_port(), data_dir=tmp_path / "ledger")
    rules = tmp_path / "rules.yaml"
    rules.write_text("rules: [{severity: page, burn_rate: 10, long: 90m, short: 40m}]")
    config = config_for(tmp_path, f"http://127.0.0.1:{collector.port}", burn_rate_rules=str(rules))
    config = config.model_copy(update={"inventory": Inventory(SERVICES)})

    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        async with samples.running(collector):
            async with process.build(config, database, process.Ports()) as built:
                evaluator = built.engine.evaluator
                for name in SERVICES:
                    evaluator.recorder.record_traffic(name, starts.start, starts.stop)
                async with running(built.engine.run()), running(built.jobs["burn-rates"]()):
                    await eventually(lambda: evaluator.incidents() and not built.engine.saver.has_unsaved_events, 60)
                    # After kill -9, this snapshot is all that knows of the page.
                    newest, *_ = await database.run(database.snapshots)
            (incident,) = Evaluator.restore(config, newest.judgement).incidents()
            assert (incident.summary, incident.severity) == (
                "api: availability burn rate of 20.0 over 1 h 30 min",
                "page",
            )

            without_rules = config_for(tmp_path, config.collector).model_copy(update={"inventory": config.inventory})
            async with process.build(without_rules, database, process.Ports()) as built:
                await built.jobs["burn-rates"]()
                async with running(built.engine.run()):
                    engine = built.engine
                    await eventually(lambda: not (engine.evaluator.incidents() or engine.saver.has_unsaved_events), 60)
        assert (await database.run(database.incident, incident.id)).closed_reason == "no_longer_watched"
