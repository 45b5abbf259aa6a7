"""Failures of services' parts that go on at an upgrade. Both the release and today's code run this module."""

from dataclasses import dataclass, field
from pathlib import Path

import msgspec

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.silence import Mute
from collector.observation import OperationClass, Outcome
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.series import FeedEntry, Reading, Series

SNAPSHOTS = Path(__file__).parent / "fixtures/85ce5e7f-counter-snapshots.msgpack.xz"
START = 1_795_000_200
SERVER = {"host": "a", "zone": "az1", "vantage": "server"}
"""Records are made from their stored names, which are the same in every release."""
STEP_SECONDS = 10
REQUESTS_PER_STEP = 400
SHOP = tuple(f"shop/r{number}" for number in range(10))
TABLES = (*SHOP, "billing/pay", "billing/list", "orders")
CONFIG = CfaConfig.model_validate(
    {
        "inventory": Inventory({name: MonitoredService(name=name, objective=0.9999) for name in ("shop", "billing")}),
        "objectives": {"slow": {"shop": {"limit_ms": 500}}},
    }
)


@dataclass(frozen=True)
class Story:
    """What happens, in seconds from the start. In each table of ``failing``, ``share`` of the requests fail from then on."""

    failing: dict[str, int] = field(default_factory=dict)
    share: float = 0.2
    is_slow: bool = False
    is_shop_muted: bool = False
    acknowledged_at: int | None = None
    upgraded_at: int = 300


HALF_OF_SHOP = dict.fromkeys(SHOP[:5], 60)
ALL_OF_SHOP = dict.fromkeys(SHOP, 60)
STORIES = {
    "one part": Story({"shop/r0": 60}),
    "several parts": Story(HALF_OF_SHOP),
    "ticket": Story({"shop/r0": 60}, share=0.005, upgraded_at=400),
    "not yet paged": Story({"shop/r0": 290}),
    "with a table": Story(HALF_OF_SHOP | {"orders": 60}),
    "joined before the acknowledgement": Story(HALF_OF_SHOP | {"billing/pay": 130}, acknowledged_at=150),
    "joined after the acknowledgement": Story(HALF_OF_SHOP | {"billing/pay": 160}, acknowledged_at=150),
    "joined before, hours ago": Story(HALF_OF_SHOP | {"billing/pay": 130}, acknowledged_at=150, upgraded_at=9000),
    "joined after, hours ago": Story(HALF_OF_SHOP | {"billing/pay": 160}, acknowledged_at=150, upgraded_at=9000),
    "never told": Story(ALL_OF_SHOP | {"billing/pay": 280}),
    "hidden by a mute": Story(ALL_OF_SHOP | {"billing/pay": 130}, is_shop_muted=True),
    "slow": Story(is_slow=True),
}


def play(evaluator: Evaluator, story: Story, since: int, until: int) -> list[IncidentEvent]:
    """Play a part of a story, and return its events."""
    events = []
    for second in range(since, until, STEP_SECONDS):
        at = START + second
        readings = tuple(_reading(story, table, second) for table in TABLES)
        entry = {"cursor": second + 1, "received_at": at + 1.0, "readings": msgspec.to_builtins(readings), **SERVER}
        events += evaluator.step(msgspec.convert(entry, FeedEntry))
        if action := _action(evaluator, story, second):
            events += evaluator.act(RecordedAction(number=1, after=second + 1, at=at + 1.0, action=action))
    return events


def _reading(story: Story, table: str, second: int) -> Reading:
    is_failing = table in story.failing and second >= story.failing[table]
    bad = round(story.share * REQUESTS_PER_STEP) if is_failing else 0
    good = REQUESTS_PER_STEP - bad
    latency = [0] * 13
    latency[-1 if story.is_slow else 0] = good
    operation = OperationClass.CHECK if "/" in table else OperationClass.WRITE
    return Reading(
        series=msgspec.convert({"operation": operation, "table": table, **SERVER}, Series),
        at=START + second,
        counts={Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad},
        latency=tuple(latency),
    )


def _action(evaluator: Evaluator, story: Story, second: int) -> OperatorAction | None:
    if second == story.acknowledged_at:
        (incident,) = evaluator.incidents()
        return msgspec.convert({"kind": "acknowledge", "by": "ann", "subject": incident.id}, OperatorAction)
    if second == 0 and story.is_shop_muted:
        window = Mute(
            id="m-1", kind="maintenance", scope={"service": "shop"}, starts_at=START, ends_at=START + 500, author="ann"
        )
        return msgspec.convert({"kind": "mute", "by": "ann", "subject": window.id, "mute": window}, OperatorAction)
    return None
