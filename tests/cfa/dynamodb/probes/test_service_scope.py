"""An incident names a service, zone, check or address, and a region only if several services fail."""

from dataclasses import replace

import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.engine.views import filter_by_kind
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.silence import Mute
from fivenines_core.wire.api_status import Availability
from fivenines_core.wire.categories import OperationClass
from tests.cfa.on_call import messages
from tests.cfa.service_world import SHOPS, Fails, feed
from tests.cfa.world import START

ONE = {"shop": SHOPS["shop"]}


def pages(services, fails: Fails, *, muted: dict[str, str] | None = None, kind: str = "silence"):
    """The pages of a minute in which ``fails`` holds from second 10 on: scope, and seconds until then."""
    evaluator = Evaluator(CfaConfig())
    if muted:
        mute = Mute(id="m", kind=kind, scope=muted, starts_at=START, ends_at=START + 600, author="ann")
        evaluator.act(
            RecordedAction(
                number=1, after=0, at=START, action=OperatorAction(kind="mute", by="ann", object_id="m", mute=mute)
            )
        )
    events = [
        event
        for entry in feed(45, lambda second, *what: second >= 10 and fails(second, *what), services)
        for event in evaluator.step(entry)
    ]
    return triggers(events)


def triggers(events):
    """Of each page its scope, and when it was sent after the fault began."""
    return [(event.incident.scope, event.at - START - 10) for event in events if event.event == "paged"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("services", "fails", "scope"),
    [
        (ONE, lambda *_: True, {"service": "shop"}),
        (SHOPS, lambda _, service, *__: service == "shop", {"service": "shop"}),
        (SHOPS, lambda _, service, __, zone: (service, zone) == ("shop", "az1"), {"zone": "az1", "service": "shop"}),
        (ONE, lambda _, __, ___, zone: zone == "az1", {"zone": "az1", "service": "shop"}),
        (SHOPS, lambda _, __, check, ___: check == "shop-orders", {"endpoint": "shop-orders"}),
        (SHOPS, lambda *what: what[3] == "az1", {"zone": "az1"}),
        (SHOPS, lambda *_: True, {"region": "local"}),
    ],
    ids=[
        "the only service",
        "one of three",
        "one in a zone",
        "the only one in a zone",
        "a check",
        "a zone",
        "everything",
    ],
)
def test_one_cause_is_one_page_that_names_it_within_five_seconds(services, fails: Fails, scope: dict[str, str]) -> None:
    ((found, after),) = pages(services, fails)
    assert found == scope
    assert after <= 5


@pytest.mark.slow
def test_a_zone_with_only_one_service_is_reported_as_that_service() -> None:
    """The zone would explain the failures equally well."""
    evaluator = Evaluator(CfaConfig())
    events = []
    for entry in feed(45, lambda second, *what: second >= 10 and what[2] == "az1"):
        kept = tuple(r for r in entry.readings if (r.series.resource == "shop") is (r.series.address_zone == "az1"))
        events += evaluator.step(structs.replace(entry, readings=kept))
    ((found, _),) = triggers(events)
    assert found in ({"service": "shop"}, {"zone": "az1", "service": "shop"})


@pytest.mark.slow
def test_a_service_with_one_table_is_reported_as_the_service() -> None:
    """A DynamoDB endpoint's counts are stored under its table. It pages as soon as any other service."""
    evaluator = Evaluator(CfaConfig())
    events = []
    for entry in feed(45, lambda second, service, *_: second >= 10 and service == "carts"):
        events += evaluator.step(structs.replace(entry, readings=tuple(map(of_table, entry.readings))))
    ((found, after),) = triggers(events)
    assert found == {"service": "carts"}
    assert after <= 5


def of_table(reading):
    """Return the counts of carts as those of its table."""
    return as_table(reading, "carts") if reading.series.resource == "carts" else reading


def as_table(reading, service):
    """Return a check's reading as that of a service's DynamoDB table."""
    labels = {"resource": f"{service}/canary", "operation": OperationClass.STRONG_READ}
    failures = tuple(structs.replace(failure, **labels) for failure in reading.failures)
    return replace(reading, series=structs.replace(reading.series, **labels), failures=failures)


@pytest.mark.slow
def test_an_address_of_no_known_zone_is_named_itself() -> None:
    """One of three addresses of a name is dead."""
    evaluator = Evaluator(CfaConfig())
    events = [
        event
        for entry in feed(
            45, lambda second, service, _, zone: second >= 10 and (service, zone) == ("shop", "az2"), zoned=False
        )
        for event in evaluator.step(entry)
    ]
    assert [e.incident.scope for e in events if e.event == "paged"] == [{"router": "shop-az2"}]


@pytest.mark.slow
@pytest.mark.parametrize("muted", [{"service": "shop"}, {"table": "shop"}], ids=str)
@pytest.mark.parametrize(
    "fails",
    [
        lambda _, service, *__: service == "shop",
        lambda _, service, __, zone: (service, zone) == ("shop", "az1"),
        lambda _, __, check, ___: check == "shop-orders",
    ],
    ids=["the service", "its zone", "a check"],
)
def test_a_silence_of_a_service_holds_for_each_of_its_parts(fails: Fails, muted: dict[str, str]) -> None:
    """This includes the older spelling, in which a service was a table."""
    assert pages(SHOPS, fails, muted=muted) == []


@pytest.mark.slow
def test_maintenance_of_a_service_mutes_it_and_nothing_else() -> None:
    """Another service that fails meanwhile pages."""
    window = {"muted": {"service": "shop"}, "kind": "maintenance"}
    assert pages(SHOPS, lambda _, service, *__: service == "shop", **window) == []
    assert [scope for scope, _ in pages(SHOPS, lambda _, s, *__: s == "carts", **window)] == [{"service": "carts"}]


def test_a_service_is_found_among_the_tables_too() -> None:
    """Programs that asked for ``scope=table`` before services had a scope of their own still find theirs."""
    rows = [Availability(scope={"service": "shop"}, side="read"), Availability(scope={"zone": "az1"}, side="read")]
    assert filter_by_kind(rows, "table") == [Availability(scope={"table": "shop"}, side="read")]
    assert filter_by_kind(rows, "service") == rows[:1]
    assert filter_by_kind(rows, "zone") == rows[1:]


@pytest.mark.slow
def test_a_dynamodb_service_that_fails_during_an_outage_of_others_is_announced() -> None:
    """They share one scan, whose incident about the region absorbs the new failure."""
    services = {name: (name,) for name in ("a", "b", "c", "d", "e", "late")}
    evaluator, events = Evaluator(CfaConfig()), []
    for entry in feed(45, lambda second, service, *_: second >= (30 if service == "late" else 5), services):
        events += evaluator.step(
            structs.replace(entry, readings=tuple(as_table(r, r.series.resource) for r in entry.readings))
        )
    announced = [
        event.at - START for event, _ in messages(events) if "late/canary" in event.incident.blast_radius.resources
    ]
    assert 30 < announced[0] < 35
