"""Slow responses are reported as slow, never as down, and do not change availability."""

from collections.abc import Container, Iterator
from dataclasses import replace

import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.delivery.destinations.log import log_entry
from cfa.engine.evaluator import Evaluator
from cfa.engine.views import availability_view
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.notification import Notification
from cfa.messages.compose import describe_incident
from cfa.messages.message import MessageContext
from fivenines_core.wire.categories import LATENCY_BOUNDS_MS
from fivenines_core.wire.series import FeedEntry
from tests.cfa.on_call import with_kinds
from tests.cfa.service_world import feed
from tests.cfa.world import START

CONFIG = CfaConfig.model_validate({"objectives": {"slow": {"shop": {"limit_ms": 500}, "search": {"limit_ms": 500}}}})


def measured(seconds: int, slow: Container[int], *, hosts: int = 6) -> Iterator[FeedEntry]:
    """Every answer takes 3 ms; those of ``shop`` 1.5 s while it is ``slow``."""
    for entry in feed(seconds, lambda *_: False):
        if int(entry.host[2]) * 2 + int(entry.host[-1]) - 2 > hosts:
            continue
        readings = []
        for one in entry.readings:
            late = one.series.resource == "shop" and one.at - int(START) in slow
            place = LATENCY_BOUNDS_MS.index(2000.0 if late else 5.0)
            latency = tuple(int(i == place) for i in range(len(LATENCY_BOUNDS_MS) + 1))
            readings.append(replace(one, latency=latency))
        yield structs.replace(entry, readings=tuple(readings))


def events_of(evaluator: Evaluator, entries: Iterator[FeedEntry]) -> list[IncidentEvent]:
    return [event for entry in entries for event in evaluator.step(entry) if event.reason != "figures"]


@pytest.mark.slow
@pytest.mark.parametrize("hosts", [1, 6])
def test_responses_over_the_limit_page_as_slow_within_a_minute(hosts: int) -> None:
    """The page names the service and is resolved. Availability stays at 100 %."""
    evaluator = Evaluator(CONFIG)
    events = events_of(evaluator, measured(260, range(60, 160), hosts=hosts))
    assert [(event.event, kind) for event, kind in with_kinds(events)] == [
        ("opened", None),
        ("paged", "trigger"),
        ("closed", "resolve"),
    ]
    page = events[1]
    assert page.at <= START + 60 + 60
    assert (page.incident.scope, page.incident.category) == ({"service": "shop"}, "latency")
    notification = Notification(
        incident=page.incident, notify="trigger", n=1, destination="log", at=page.at, reason=page.reason, labels={}
    )
    text = log_entry(notification, MessageContext("http://console"))
    assert "slow" in text.splitlines()[0]
    assert "500 ms" in text
    assert "fail" not in text.splitlines()[0] + text.splitlines()[1]
    shop = next(row for row in availability_view(evaluator, START + 260) if row.scope == {"service": "shop"})
    assert shop.windows["5m"].availability == 1.0


@pytest.mark.slow
def test_an_outage_is_not_also_reported_as_slow() -> None:
    entries = feed(200, lambda second, service, *_: service == "shop" and 60 <= second < 160)
    pages = [event for event in events_of(Evaluator(CONFIG), entries) if event.event == "paged"]
    assert [page.incident.category for page in pages] == ["availability"]


@pytest.mark.slow
def test_a_latency_incident_survives_a_restart() -> None:
    entries = list(measured(260, range(60, 160)))
    first = Evaluator(CONFIG)
    before = events_of(first, iter(one for one in entries if one.received_at < START + 130))
    after = events_of(
        Evaluator.restore(CONFIG, first.snapshot()), iter(one for one in entries if one.received_at >= START + 130)
    )
    assert [event.event for event in (*before, *after)] == ["opened", "paged", "closed"]
    assert after[-1].incident.examples == before[-1].incident.examples != ()


@pytest.mark.slow
def test_the_message_names_the_check_and_its_latency_and_separates_an_earlier_burst_from_the_start() -> None:
    last = events_of(Evaluator(CONFIG), measured(220, {*range(20, 70, 7), *range(113, 220, 3)}, hosts=1))[-1]
    message = describe_incident(last.incident, MessageContext("http://console"), last.at)
    assert message.lead.startswith("Slow since 16:01:53 UTC, and earlier at 16:00:20 UTC.")
    assert f"{last.incident.examples[0].check} typically 1 s to 2 s" in message.text
    assert "Cost" not in message.text
