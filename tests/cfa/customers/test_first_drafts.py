"""After a start, the drafts give each source some seconds to say that it has read the time of the stop."""

import asyncio
from types import SimpleNamespace
from unittest.mock import AsyncMock

import msgspec
import pytest

from cfa.customers import drafts
from cfa.engine.evaluator import Evaluator
from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.terms import TermsHistory
from fivenines.config import parse
from fivenines_core.wire.progress import ReadProgress, Unstored
from tests.virtual_time import run_virtually

DECEMBER = Period.parse("2026-12")
STARTED_AT = DECEMBER.end + 3_600
SETTINGS = """
services: {shop: {clients: {log: shop.log}}}
slas: {standard: {target: 99.9 %}}
customers: {acme: {sla: standard, services: [shop]}}
"""


@pytest.mark.parametrize(
    ("stopped_at", "reports_after", "waited_seconds"),
    [
        pytest.param(DECEMBER.end - 3_600, 4, 4, id="until it reports"),
        pytest.param(DECEMBER.end - 3_600, 600, drafts.FIRST_REPORT_SECONDS, id="but not for long"),
        pytest.param(DECEMBER.end + 60, 600, 0, id="and only if it owes some of the period"),
    ],
)
def test_the_drafts_wait_for_a_source(monkeypatch, stopped_at, reports_after, waited_seconds):
    monkeypatch.setattr(drafts, "run_in_child", AsyncMock(return_value=msgspec.msgpack.encode([])))
    monkeypatch.setattr(drafts, "load_incidents", AsyncMock(return_value=[]))
    monkeypatch.setattr(drafts, "fetch_unstored", AsyncMock(return_value=Unstored()))
    uptime = SimpleNamespace(
        ledger_exclusions=AsyncMock(return_value=[]),
        reading_past=frozenset,
        record=AsyncMock(return_value=UptimeRecord()),
    )
    config = parse(SETTINGS, "fivenines.yaml").cfa
    evaluator = Evaluator(config)
    evaluator.started_at = STARTED_AT

    def report(at):
        evaluator.recorder.record_progress("shop", "shop/log", ReadProgress(source="clients", until=at), at)

    async def ask_at_once():
        loop = asyncio.get_running_loop()
        began = loop.time()
        report(stopped_at)
        loop.call_later(reports_after, report, STARTED_AT + reports_after)
        engine = SimpleNamespace(config=config, evaluator=evaluator)
        history = TermsHistory([], config.inventory.renames)
        computer = drafts.Drafts(engine, None, uptime, history, lambda: STARTED_AT + loop.time() - began)
        computed = await computer.get(DECEMBER)
        assert computed.at - STARTED_AT == pytest.approx(waited_seconds, abs=0.5)

    run_virtually(ask_at_once)
