"""The rules about a team's hours for tickets. They go by the clock on the wall, whatever is done to it.

No rule about pages knows of these hours, so a page that waits for them is late.
"""

import re
from collections.abc import Iterator
from datetime import datetime
from math import ceil, floor, inf
from zoneinfo import ZoneInfo

from tests.worlds.rules.messages import Message
from tests.worlds.rules.truth import Truth, Violation
from tests.worlds.world import CLOCK_STEPS, Destination, World

DAYS = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")
URGENT = re.compile(r"RESOLVED \w+: (back|closed by)|TICKET (monitoring is down|.* (was|were) down for)")
"""These stand in for pages, and so never wait: no outage can be seen or could be, or one ended before its page."""


def local_time(world: World, at: float) -> datetime:
    """Return what the world's clock shows."""
    steps = [each for each in world.happenings(CLOCK_STEPS, "") if each.at <= at]
    ahead = sum(each.seconds if each.kind == "clock_ahead" else -each.seconds for each in steps)
    return datetime.fromtimestamp(world.epoch + at + ahead, ZoneInfo(world.time_zone))


def ticket_delivered_by(truth: Truth, destination: Destination, due_at: float) -> float:
    """Return the time by which a ticket has arrived in the first hours that are long enough, or infinity."""
    for at in (due_at, *range(ceil(due_at), ceil(truth.world.seconds))):
        by = truth.delivered_by(destination, at)
        if all(_in_hours(truth.world, destination, at, by)):
            return by
    return inf


def ticket_out_of_hours(truth: Truth, destination: Destination, message: Message) -> Iterator[Violation]:
    """Yield a violation for a ticket that cannot have been sent within its team's hours."""
    world, must_wait = truth.world, message.kind == "ticket" and not URGENT.match(message.text)
    team = world.team(destination.team)
    if must_wait and team and team.hours:
        is_in_hours = any(_in_hours(world, destination, truth.decided_from(message), message.at))
        text = f"{destination.name} gets a ticket on {local_time(world, message.at):%a at %T}"
        yield from truth.check(is_in_hours, Violation(message.at, "ticket_out_of_hours", text))


def _in_hours(world: World, destination: Destination, since: float, until: float) -> Iterator[bool]:
    """Yield for each second of a span whether a destination takes tickets then."""
    team = world.team(destination.team)
    for at in range(floor(since), ceil(until) + 1):
        yield not (team and team.hours) or _contains(team.hours, local_time(world, at))


def _contains(hours: str, time: datetime) -> bool:
    days, (start, end) = (part.split("-") for part in hours.split())
    return DAYS.index(days[0]) <= time.weekday() <= DAYS.index(days[-1]) and start <= f"{time:%H:%M}" < end
