"""The parts of services: their failures are only counted here, and their slow responses are one ticket for each service."""

from collections.abc import Callable
from dataclasses import replace

import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.silence import Mute
from cfa.incidents.source import DetectorKind
from cfa.messages.compose import describe_incident
from cfa.messages.message import Message, MessageContext
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.world import START

pytestmark = pytest.mark.slow

API = MonitoredService(name="api", objective=0.9999, part_labels={"servers": "tenant", "clients": "tenant"})
INVENTORY = Inventory(
    {
        "api": API,
        "shop": replace(API, name="shop"),
        "db": MonitoredService(name="db", objective=0.9999, has_tables=True),
    }
)
CONFIG = CfaConfig.model_validate(
    {"inventory": INVENTORY, "objectives": {"slow": {name: {"limit_ms": 500} for name in INVENTORY.services}}}
)
RATES = {"api/acme": 500, "api/birch": 200, "api/cedar": 100, "api/dogwood": 100, "api/elm": 5}
RATES |= {"shop/cart": 50, "db/orders": 50, "sessions": 50}
"""The requests that each reporter counts in ten seconds."""
REPORTERS = [
    (Source.SERVER, "az1", "v1"),
    (Source.SERVER, "az2", "v2"),
    (Source.CUSTOMER, "", None),
    (Source.CANARY, "local", None),
]
Selection = Callable[[Series], bool]


def nothing(_: Series) -> bool:
    return False


def all_of_api(series: Series) -> bool:
    return series.resource.startswith("api/")


class Region:
    """Two servers, a client and a canary, and an evaluator that is restarted before each period."""

    def __init__(self) -> None:
        self.evaluator = Evaluator(CONFIG)
        self.at = int(START)
        self.play(30)

    def play(self, seconds: int, *, slow: Selection = nothing, failing: Selection = nothing) -> list[IncidentEvent]:
        """Return the news of the counter detectors."""
        self.evaluator = Evaluator.restore(CONFIG, self.evaluator.snapshot())
        events = []
        for _ in range(seconds // 10):
            self.at += 10
            for source, zone, version in REPORTERS:
                reporter = {"source": source, "host": f"host-{zone}", "zone": zone}
                readings = []
                rates = {"api": 5} if source is Source.CANARY else RATES
                for table, rate in rates.items():
                    operation = OperationClass.WRITE if table in ("db/orders", "sessions") else OperationClass.CHECK
                    series = Series(**reporter, operation=operation, resource=table, software_version=version)
                    latency = [0] * 13
                    latency[10 if slow(series) else 0] = 0 if failing(series) else rate
                    counts = {Outcome.SERVER_FAULT if failing(series) else Outcome.SUCCESS: rate}
                    readings.append(Reading(series=series, at=self.at, counts=counts, latency=tuple(latency)))
                events += self.evaluator.step(
                    FeedEntry(**reporter, cursor=1, received_at=self.at, readings=tuple(readings))
                )
        return [
            event for event in events if event.incident.source is DetectorKind.COUNTERS and event.reason != "figures"
        ]

    def silence(self, **scope: str) -> None:
        """Silence a scope for an hour."""
        mute = Mute(id="s-1", kind="silence", scope=scope, starts_at=START, ends_at=START + 3600, author="ann")
        self.evaluator.triage.mutes[mute.id] = mute


def message_of(event: IncidentEvent) -> Message:
    return describe_incident(event.incident, MessageContext("http://console", inventory=INVENTORY), event.at)


def paged_scopes(events: list[IncidentEvent]) -> list[dict[str, str]]:
    return [event.incident.scope for event in events if event.event == "paged"]


def test_failing_parts_are_no_tables() -> None:
    region = Region()
    assert region.play(100, failing=all_of_api) == []
    assert set(region.evaluator.counted_tables) == {"db/orders", "sessions"}


@pytest.mark.parametrize("table", ["sessions", "db/orders"])
def test_a_table_pages_by_its_own_name_while_a_service_fails(table: str) -> None:
    events = Region().play(60, failing=lambda series: all_of_api(series) or series.resource == table)
    assert paged_scopes(events) == [{"table": table}]


def test_a_slow_table_of_a_dynamodb_service_pages() -> None:
    events = Region().play(60, slow=lambda series: all_of_api(series) or series.resource == "db/orders")
    assert paged_scopes(events) == [{"table": "db/orders"}]


def test_all_slow_parts_and_sources_share_one_ticket_until_the_last_is_fast() -> None:
    region = Region()
    (ticket,) = region.play(90, slow=all_of_api)
    assert (ticket.incident.severity, ticket.incident.scope) == ("ticket", {"service": "api"})
    assert message_of(ticket).title == "api: slow responses"
    assert "tenant acme typically 1 s to 2 s; tenant birch" in message_of(ticket).text
    assert region.play(90, slow=lambda series: series.resource == "api/elm" and series.source is Source.CUSTOMER) == []
    (closed,) = region.play(60)
    assert closed.incident.duration_seconds == 180


def test_slow_checks_page() -> None:
    assert paged_scopes(Region().play(60, slow=lambda series: series.resource == "api")) == [{"service": "api"}]


def test_slow_checks_turn_the_ticket_of_slow_traffic_into_a_page() -> None:
    region = Region()
    (ticket,) = region.play(300, slow=lambda series: all_of_api(series) and series.zone == "az2")
    events = region.play(
        60, slow=lambda series: series.resource == "api" or (all_of_api(series) and series.zone == "az2")
    )
    assert [event.incident.id for event in events if event.event == "paged"] == [ticket.incident.id]


def test_the_mute_of_one_slow_service_does_not_hide_another() -> None:
    region = Region()
    region.silence(service="api")
    events = region.play(90, slow=lambda series: all_of_api(series) or series.resource == "shop/cart")
    assert [(event.incident.scope, event.incident.muted_by) for event in events] == [
        ({"service": "api"}, ("s-1",)),
        ({"table": "shop/cart"}, ()),
    ]


def test_the_ticket_names_the_tenant_the_zone_and_the_version() -> None:
    region = Region()
    (ticket,) = region.play(90, slow=lambda series: (series.resource, series.zone) == ("api/birch", "az2"))
    assert message_of(ticket).title == "api: slow responses for tenant birch in az2 with version v2"
    assert [event.event for event in region.play(60)] == ["closed"]


@pytest.mark.parametrize("scope", [{"table": "api/birch"}, {"zone": "az2"}])
def test_slowness_that_spreads_beyond_a_silence_is_announced(scope: dict[str, str]) -> None:
    region = Region()
    region.silence(**scope)
    (ticket,) = region.play(90, slow=lambda series: (series.resource, series.zone) == ("api/birch", "az2"))
    assert ticket.incident.muted_by
    spread = region.play(30, slow=all_of_api)[-1].incident
    assert (spread.id, spread.scope, spread.muted_by) == (ticket.incident.id, {"service": "api"}, ())


@pytest.mark.parametrize("sources", [{Source.SERVER}, {Source.SERVER, Source.CUSTOMER}])
def test_a_slow_parts_share_is_of_the_requests_that_the_same_sources_counted(sources: set[Source]) -> None:
    events = Region().play(400, slow=lambda series: series.resource == "api/acme" and series.source in sources)
    radius = events[-1].incident.blast_radius
    requests = sum(RATES.values()) - RATES["sessions"]  # which has no limit for slow responses
    reads = requests - RATES["db/orders"]
    # The tolerance is for the canary's few probes.
    assert radius.share_of_region == pytest.approx(RATES["api/acme"] / requests, abs=0.002)
    assert radius.share_of_operations == pytest.approx(RATES["api/acme"] / reads, abs=0.002)
