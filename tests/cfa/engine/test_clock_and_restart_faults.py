"""A day of a small team's service: clocks jump, senders restart, name servers hang, and each real outage is one page."""

from collections.abc import Iterator

import pytest
from msgspec import structs

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from fivenines_core.wire.categories import Outcome, Phase, Source
from fivenines_core.wire.series import FeedEntry, Reading
from tests.cfa.on_call import messages
from tests.cfa.service_world import failure, series
from tests.cfa.world import START, ZONES

HOUR, DAY = 3600, 86_400
EVERY = 5
"""Seconds between two questions of a host."""
OUTAGES = (2 * HOUR - 30, 5 * HOUR, 9 * HOUR, 15 * HOUR + 900, 21 * HOUR)
"""Each lasts three minutes; the first goes on while the clocks are set back."""
STEPS = ((HOUR, 3600), (2 * HOUR, -3600), (12 * HOUR, 7), (18 * HOUR, -90))
"""When the clocks of all machines are set, and by how much: summer and winter time by mistake, then small corrections."""
HANGS = (7 * HOUR, 7 * HOUR + 600)
"""The name servers of az2 do not answer its canary."""


def machine_time(second: int) -> int:
    """Return what the machines' clocks show at this moment."""
    return int(START) + second + sum(step for at, step in STEPS if second >= at)


def is_down(second: int) -> bool:
    return any(at <= second < at + 180 for at in OUTAGES)


def is_restarting(second: int, number: int) -> bool:
    """Each host is away for half a minute every hour, one after the other; the collector for a minute at noon."""
    return (second - 600 * (number + 1)) % HOUR < 30 or 13 * HOUR <= second < 13 * HOUR + 60


def day() -> Iterator[FeedEntry]:
    """Return a day's entries from three hosts, one in each zone."""
    for second in range(0, DAY, EVERY):
        at = machine_time(second)
        for number, zone in enumerate(ZONES):
            if is_restarting(second, number):
                continue
            host = f"{zone}-canary-1"
            probed = [
                series(host, "shop", check, ZONES[(second // EVERY + number) % 3]) for check in ("home", "orders")
            ]
            hangs = zone == "az2" and HANGS[0] <= second < HANGS[1]
            readings = []
            for one in probed:
                if not is_down(second) and not hangs:
                    readings.append(Reading(series=one, at=at, counts={Outcome.SUCCESS: 1}))
                    continue
                seen = failure(float(at), one)
                if hangs:
                    seen = structs.replace(
                        seen,
                        outcome=Outcome.UNREACHABLE,
                        reason="dns_timeout",
                        phase=Phase.DNS,
                        status=None,
                        peer=None,
                    )
                readings.append(Reading(series=one, at=at, counts={seen.outcome: 1}, failures=(seen,)))
            yield FeedEntry(
                cursor=1,
                received_at=at + 0.1 * number,
                host=host,
                zone=zone,
                source=Source.CANARY,
                readings=tuple(readings),
            )


@pytest.mark.proof(part="alerts")
def test_each_outage_of_a_day_is_one_page_and_nothing_else_is() -> None:
    """Clock jumps, name servers and restarts change nothing, and each outage is resolved."""
    evaluator = Evaluator(CfaConfig())
    events = (event for entry in day() for event in evaluator.step(entry))
    sent = [(kind, event.incident.scope) for event, kind in messages(events) if kind in ("trigger", "resolve")]
    shop = {"service": "shop"}
    assert sent == len(OUTAGES) * [("trigger", shop), ("resolve", shop)]
