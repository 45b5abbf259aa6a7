"""The detector for tables leaves the tenants of services alone, also those that an earlier release has counted."""

import zlib
from collections.abc import Callable
from dataclasses import replace

import msgspec
import pytest

from cfa.config import CfaConfig
from cfa.dynamodb.tables.views import tables_view
from cfa.engine.evaluator import Evaluator
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.source import DetectorKind
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.engine.stored_snapshots import SNAPSHOTS, restore_old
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


def paged_scopes(events: list[IncidentEvent]) -> list[dict[str, str]]:
    return [event.incident.scope for event in events if event.event == "paged"]


def test_failing_tenants_are_no_tables() -> None:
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


def is_failing_at_upgrade(series: Series) -> bool:
    return series.resource in ("sessions", "api/elm")


def is_slow_at_upgrade(series: Series) -> bool:
    return series.resource == "db/orders"


@pytest.fixture
def upgraded() -> Region:
    """Release 0.7.0 has played 430 healthy seconds, and 70 with those faults. Both tables have paged."""
    region = Region()
    region.evaluator = restore_old(CONFIG, zlib.decompress((SNAPSHOTS / "tables_and_tenants.18").read_bytes()))
    region.at = int(START) + 500
    return region


def test_an_upgrade_leaves_the_same_counts_as_a_run_of_this_release(upgraded: Region) -> None:
    new = Region()
    new.play(400)
    new.play(70, failing=is_failing_at_upgrade, slow=is_slow_at_upgrade)

    def counts(region: Region) -> tuple[object, ...]:
        region.play(20)
        board = build_board(region.evaluator, ServiceCatalogue(INVENTORY.services), [], region.at)
        by_source = {source: each.tolist() for source, each in board.counts.requests_by_source.items()}
        return by_source, tables_view(region.evaluator.require_counters().counter_set, "burned", 20)

    assert counts(upgraded) == counts(new)


def test_the_tables_incidents_go_on_after_an_upgrade_and_end_once(upgraded: Region) -> None:
    paged = {each.id for each in upgraded.evaluator.incidents() if each.source is DetectorKind.COUNTERS}
    assert len(paged) == 2
    assert set(upgraded.evaluator.slow.counter_set.table_index.tables) == {"db/orders"}
    assert upgraded.play(60, failing=is_failing_at_upgrade, slow=is_slow_at_upgrade) == []
    assert sorted((event.event, event.incident.id) for event in upgraded.play(120)) == [
        ("closed", name) for name in sorted(paged)
    ]


def test_an_upgrade_drops_the_detector_if_it_has_counted_only_tenants() -> None:
    stored = msgspec.msgpack.decode(zlib.decompress((SNAPSHOTS / "traffic_outages.16").read_bytes()))
    evaluator = restore_old(CONFIG, stored["a tenant"]["snapshot"])
    assert evaluator.counters is None
    assert evaluator.requests.windows.sums.any()
