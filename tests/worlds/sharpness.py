"""Measure the oracle's sharpness: damage a record that passes, and see whether the oracle notices.

Which messages were owed is decided here without the oracle's rules, from the world's events alone.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import replace
from datetime import datetime, timedelta
from typing import NamedTuple

from tests.worlds.record import Record, Request
from tests.worlds.rules.messages import Message, read_messages
from tests.worlds.rules.oracle import judge
from tests.worlds.rules.statements import BACK_AFTER, COST, FROM_TO, SINCE, seconds_in
from tests.worlds.world import ABSENCES, OUTAGES, Service

DELAY_SECONDS = 60.0
MIN_DOWNTIME_SECONDS = 10.0


class Score(NamedTuple):
    """How often one kind of damage was done, and noticed."""

    done: int
    noticed: int


def measure(records: Iterable[Record]) -> dict[str, Score]:
    """Return the score of each kind of damage. Records that break a promise already are left out."""
    done, noticed = Counter(), Counter()
    for record in records:
        if not judge(record):
            for name, damaged in damages(record):
                done[name] += 1
                noticed[name] += bool(judge(damaged))
    return {name: Score(done[name], noticed[name]) for name in sorted(done)}


def damages(record: Record) -> Iterator[tuple[str, Record]]:
    """Yield the record once without each owed message, with it late or untrue, and with each downtime halved."""
    messages = read_messages(record)
    for message in messages:
        if role := _role(record, message, messages):
            yield f"{role} dropped", _dropped(record, message)
            yield f"{role} delayed", _delayed(record, message)
            yield from _misworded(record, message)
    for name, downtime in record.downtime.items():
        if downtime.seconds >= MIN_DOWNTIME_SECONDS:
            halves = [(start, (start + end) / 2, share) for start, end, share in downtime.stretches]
            # The other figures agree with it, or the oracle would only have to add.
            halved = downtime._replace(seconds=downtime.seconds / 2, stretches=halves, uptime=(1 + downtime.uptime) / 2)
            halved = halved._replace(verdict=None)
            yield "downtime halved", replace(record, downtime=record.downtime | {name: halved})


def _role(record: Record, message: Message, messages: list[Message]) -> str | None:
    """Return what a message is to its destination, or None if the promises would let it come a minute later."""
    world, until = record.world, message.at + DELAY_SECONDS
    destination = next(each for each in world.destinations if each.name == message.destination)
    opening = next(each for each in messages if each.destination == destination.name and each.key == message.key)
    services = [each for each in world.services if each.name in (message.failing or opening.failing)]
    if message.is_ticket or opening.is_ticket or message.is_vague or len(services) != 1 or until > world.seconds:
        return None
    service = services[0]
    if not _is_quiet(record, service, message):
        return None
    outages = world.happenings((*OUTAGES, "stuck"), service.name)
    if message.kind == "resolved":
        fails_again = any(message.at < each.end and each.at < until for each in outages)
        return None if fails_again else "all-clear"
    if not any(each.at < message.at and until < each.end for each in outages):
        return None
    if message.kind == "reminder":
        return "reminder"
    if message.kind != "page":
        return None
    if destination.serves(service):
        return "page"
    return "escalation" if destination.name in world.escalations(service) else "fallback"


def _is_quiet(record: Record, service: Service, message: Message) -> bool:
    """Return whether the service is probed often enough, and nothing in the next minute could excuse the message."""
    since, until = message.at - DELAY_SECONDS, message.at + DELAY_SECONDS
    if service.every + 2 * service.within > DELAY_SECONDS / 2 and not service.is_job:
        return False
    absences = record.world.happenings(ABSENCES, message.destination)
    is_away = any(each.at < until and since < each.end for each in absences)
    return not is_away and not any(message.at < act.at < until or act.at <= message.at < act.end for act in record.acts)


def _dropped(record: Record, message: Message) -> Record:
    return replace(record, requests=[each for each in record.requests if not _carries(each, message)])


def _delayed(record: Record, message: Message) -> Record:
    """Return the record with a message late. Those that would overtake it wait too, because an outbox keeps order."""
    until = message.at + DELAY_SECONDS
    requests = [
        each._replace(at=until, clock=each.clock + until - each.at)
        if each.destination == message.destination and message.at <= each.at < until
        else each
        for each in record.requests
    ]
    return replace(record, requests=requests)


def _misworded(record: Record, message: Message) -> Iterator[tuple[str, Record]]:
    """Yield the record with each time or duration in a message about checks wrong by a minute."""
    if any(record.world.service(name).is_job for name in message.failing | message.recovered):
        return
    changes = (
        ("start", SINCE, {"start": _minute_earlier, "length": _minute_longer}),  # the two still agree
        ("start", FROM_TO, {"start": _minute_earlier}),
        ("end", FROM_TO, {"end": _minute_earlier}),
        ("duration", BACK_AFTER, {"length": _minute_longer}),
        ("cost", COST, {"length": _minute_longer}),
    )
    for name, phrase, parts in changes:
        if found := phrase.search(message.text):
            right = wrong = found[0].rpartition("  ")[2]  # Slack has a fact's label in another field
            for part, change in parts.items():
                wrong = wrong.replace(found[part], change(found[part]))
            yield f"{name} misstated", _reworded(record, message, right, wrong)


def _minute_earlier(time: str) -> str:
    *date, time_of_day, zone = time.split()
    earlier = datetime.fromisoformat(f"2000-01-01 {time_of_day}") - timedelta(minutes=1)
    return " ".join([*date, f"{earlier:%T}", zone])


def _minute_longer(duration: str) -> str:
    return f"{seconds_in(duration) + 60} s"


def _reworded(record: Record, message: Message, right: str, wrong: str) -> Record:
    requests = [
        each._replace(body=each.body.replace(right.encode(), wrong.encode())) if _carries(each, message) else each
        for each in record.requests
    ]
    return replace(record, requests=requests)


def _carries(request: Request, message: Message) -> bool:
    return request.destination == message.destination and request.at == message.at
