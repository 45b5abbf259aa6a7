"""The alarm engine's background tasks get their work done while it restarts every half minute."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock, Mock

import msgspec
import pytest

from cfa.customers import drafts
from cfa.customers.closing import Closing
from cfa.detectors.rules.tasks import HEALTHY_AFTER_SECONDS
from cfa.engine.background import BackgroundTasks
from cfa.engine.engine import Engine
from cfa.engine.evaluator import Evaluator
from cfa.engine.faults import FaultReporter
from cfa.engine.retention import Retention
from cfa.reports.generating.job_process import ReportFailed
from cfa.reports.model.period import Period
from cfa.reports.publishing import weekly
from cfa.state.database import EngineDatabase
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.terms import TermsHistory
from fivenines.config import parse
from fivenines_core.io.internal_problems import InternalProblemBoard
from fivenines_core.wire.progress import Unstored
from tests.reloads import reloading
from tests.virtual_time import run_virtually

DECEMBER = Period.parse("2026-12")
SETTINGS = """
services:
  shop: {url: "http://shop.example/"}
  previewNUMBER: {url: "http://preview.example/"}
slas: {standard: {target: 99.9 %}}
customers: {acme: {sla: standard, services: [shop], to: it@acme.example}}
report: {to: [./reports]}
"""


def now():
    return DECEMBER.end + 86_400 + asyncio.get_running_loop().time()


def configs():
    """Yield configurations that differ in a service which no customer has."""
    for number in range(10):
        yield parse(SETTINGS.replace("NUMBER", str(number)), "fivenines.yaml").cfa


def test_expired_rows_are_deleted_each_hour_and_a_wrong_clock_is_still_distrusted():
    database = SimpleNamespace(run=AsyncMock(), delete_expired=None)
    times = iter([0.0])

    async def engine():
        await Retention(database, lambda: next(times, 365 * 86_400.0)).run()

    run_virtually(lambda: reloading(engine, times=250))
    assert [call.args[1] for call in database.run.await_args_list] == [7200, 14_400]


def test_the_page_about_a_fault_in_evaluation_ends():
    board = InternalProblemBoard()

    async def engine():
        reporter = FaultReporter(board, now)
        if not board.reports():
            reporter.record("shop", ValueError())
        await reporter.run()

    run_virtually(lambda: reloading(engine, times=25))
    assert [report.is_over for report in board.reports()] == [True]


def test_a_task_that_has_failed_becomes_healthy_after_the_usual_time():
    work = AsyncMock(side_effect=[ValueError(), *[None] * 30])
    seen = []

    async def engine():
        background = BackgroundTasks(now)
        await background.supervise("work", work)
        task = background.tasks["work"]
        seen.append((task.is_unhealthy(now()), now() - task.began_at > HEALTHY_AFTER_SECONDS))
        await asyncio.Event().wait()

    run_virtually(lambda: reloading(engine, times=25))
    assert (seen[1], seen[-1]) == ((True, False), (False, True))


@pytest.mark.slow
def test_drafts_are_announced_a_minute_after_the_first_start():
    each_config = configs()
    announce = AsyncMock()
    rounds = []

    async def engine():
        config = next(each_config)
        history = TermsHistory([], config.inventory.renames)
        sent = SimpleNamespace(without_baseline=list, released=lambda *_: (), unknown_until=0.0)
        rounds.append(announce.await_count)
        await Closing(config, history, None, sent, now, has_news=None).run(announce)

    run_virtually(lambda: reloading(engine, times=4))
    assert rounds[1] == 0
    assert rounds[3] > 0


@pytest.mark.slow
def test_drafts_that_take_over_a_minute_are_computed_once(monkeypatch):
    async def compute(*_, **__):
        await asyncio.sleep(70)
        return msgspec.msgpack.encode([])

    job = AsyncMock(side_effect=compute)
    monkeypatch.setattr(drafts, "run_in_child", job)
    monkeypatch.setattr(drafts, "load_incidents", AsyncMock(return_value=[]))
    monkeypatch.setattr(drafts, "fetch_unstored", AsyncMock(return_value=Unstored()))
    uptime = SimpleNamespace(
        ledger_exclusions=AsyncMock(return_value=[]),
        reading_past=frozenset,
        record=AsyncMock(return_value=UptimeRecord()),
    )
    each_config = configs()
    ages = []

    async def engine():
        config = next(each_config)
        running = SimpleNamespace(config=config, evaluator=Evaluator(config))
        computer = drafts.Drafts(running, None, uptime, TermsHistory([], config.inventory.renames), now)
        try:
            computed = await computer.get(DECEMBER)
            ages.append(now() - computed.at)
        finally:
            await computer.close()

    run_virtually(lambda: reloading(engine, times=3))
    assert job.await_count == 1
    assert ages == pytest.approx([70])


@pytest.mark.slow
def test_a_scheduled_report_that_takes_over_a_minute_is_written_once(monkeypatch):
    async def publish(*_):
        await asyncio.sleep(70)
        raise ReportFailed("its end is reached")

    async def at_once(function, *arguments):
        return function(*arguments)  # virtual time does not wait for a thread

    job = AsyncMock(side_effect=publish)
    monkeypatch.setattr(asyncio, "to_thread", at_once)
    monkeypatch.setattr(weekly, "run_in_child", job)
    monkeypatch.setattr(weekly, "lacks_counts", AsyncMock(return_value=False))
    monkeypatch.setattr(weekly, "with_engine_state", AsyncMock())
    each_config = configs()

    async def engine():
        config = next(each_config)
        reports = weekly.ScheduledReports(config, None, None, now, lambda: 1.0)
        await reports._load_or_publish(config.all_reports[0], DECEMBER)

    with pytest.raises(ReportFailed, match="its end is reached"):
        run_virtually(lambda: reloading(engine, times=3))
    assert job.await_count == 1


def test_the_latencies_of_the_last_hour_stay_in_the_graph(tmp_path):
    settings, probes = configs(), []

    async def component():
        config = next(settings)
        engine = Engine(config, database, Mock(), Evaluator(config), Mock(), clock=now)
        latency = engine.evaluator.statistics.matrix.recent_latency
        latency.add("shop", int(now()), (1,))
        probes.append(latency.histograms(["shop"], range(int(now()) - 600, int(now()) + 30, 30)).sum())
        await asyncio.Event().wait()

    with EngineDatabase(tmp_path / "cfa.sqlite") as database:
        run_virtually(lambda: reloading(component, times=3))
    assert probes == [1, 2, 3]
