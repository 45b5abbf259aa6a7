"""Read the times and durations that messages state about services with checks."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime, time, timedelta
from zoneinfo import ZoneInfo

from tests.worlds.rules.messages import Message
from tests.worlds.world import World

TIME = r"(?:\d+ [A-Z][a-z]{2} )?\d\d:\d\d:\d\d [A-Z]+(?:[+-]\d+)?"
DURATION = r"(?:under )?\d+ (?:h|min|s)\b(?: \d+ (?:min|s)\b)?"
SECONDS_IN = {"h": 3600, "min": 60, "s": 1}

SINCE = re.compile(rf"(?:Down|Failing)(?P<again> again)? since (?P<start>{TIME}) \((?P<length>{DURATION})\)")
WORSE_SINCE = re.compile(
    rf"(?P<service>[a-z]+) has been down(?: everywhere)? since (?P<start>{TIME}) \((?P<length>{DURATION})\)"
)
ROW_RECOVERED = re.compile(rf"^(?P<service>[a-z]+)  recovered at (?P<end>{TIME})", re.MULTILINE)
ROW_SINCE = re.compile(rf"^(?P<service>[a-z]+)  .*?, since (?P<start>{TIME})", re.MULTILINE)
FROM_TO = re.compile(rf"(?:It lasted from|down from|From) (?P<start>{TIME}) to (?P<end>{TIME})")
BACK_AFTER = re.compile(rf"(?:back after(?: at most)?|was down for|were down for) (?P<length>{DURATION})")
COST = re.compile(rf"Cost(?: so far)?:?\s+(?:(?P<service>[a-z]+) )?down (?P<length>{DURATION})")


@dataclass(frozen=True)
class Since:
    """The earliest of these services has been failing since ``start``, which was ``seconds`` ago if it says so."""

    words: str
    services: frozenset[str]
    start: float
    seconds: float | None = None
    is_again: bool = False
    is_everywhere: bool = False


@dataclass(frozen=True)
class Lasted:
    """The outage of these services went from ``start`` to ``end``, and the title gives its length as ``seconds``."""

    words: str
    services: frozenset[str]
    start: float
    end: float
    seconds: float | None


@dataclass(frozen=True)
class Recovered:
    """A service's outage was over at ``end``."""

    words: str
    services: frozenset[str]
    end: float


@dataclass(frozen=True)
class Cost:
    """The incident has cost a service so much downtime."""

    words: str
    services: frozenset[str]
    seconds: float


Statement = Since | Lasted | Recovered | Cost


def statements_in(world: World, message: Message) -> Iterator[Statement]:
    """Yield what a message states, with times from the world's start. They are right until the clock steps."""
    text = message.text
    title = text.partition("\n")[0]
    in_title = frozenset(service.name for service in world.services) & set(re.findall(r"\w+", title))
    named = in_title | message.failing | message.recovered

    def at(words: str) -> float:
        return _time_in(world, words, near=message.at)

    for found in SINCE.finditer(text):
        yield Since(found[0], named, at(found["start"]), seconds_in(found["length"]), is_again=bool(found["again"]))
    for found in WORSE_SINCE.finditer(text):
        yield Since(
            found[0], named & {found["service"]}, at(found["start"]), seconds_in(found["length"]), is_everywhere=True
        )
    for found in ROW_RECOVERED.finditer(text):
        yield Recovered(found[0], named & {found["service"]}, at(found["end"]))
    for found in ROW_SINCE.finditer(text):
        yield Since(found[0], named & {found["service"]}, at(found["start"]))
    if found := FROM_TO.search(text):
        length = BACK_AFTER.search(title)
        yield Lasted(
            found[0],
            named,
            at(found["start"]),
            at(found["end"]),
            seconds=seconds_in(length["length"]) if length else None,
        )
    if found := COST.search(text):
        services = frozenset([found["service"]]) if found["service"] else named
        yield Cost(found[0], services, seconds_in(found["length"]))


def seconds_in(duration: str) -> float:
    """Read a duration such as ``1 min 13 s``."""
    return sum(int(count) * SECONDS_IN[unit] for count, unit in re.findall(r"(\d+) (\w+)", duration))


def _time_in(world: World, words: str, near: float) -> float:
    """Read a time such as ``09:30:05 CET``. One with a date is yesterday's, because no world lasts for a day."""
    *date, time_of_day, zone_name = words.split()
    zone = ZoneInfo(world.time_zone)
    day = datetime.fromtimestamp(world.epoch + near, zone).date()
    if date:
        day -= timedelta(days=1)
    moment = datetime.combine(day, time.fromisoformat(time_of_day), zone)
    if not zone_name.endswith(moment.tzname()):  # an hour comes twice when summer time ends
        moment = moment.replace(fold=1)
    return moment.timestamp() - world.epoch
