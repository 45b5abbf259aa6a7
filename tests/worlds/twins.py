"""The fourth promise for reloads: a world sends the same about its services with and without reloads of others."""

from dataclasses import replace
from itertools import zip_longest
from random import Random
from typing import NamedTuple

from tests.worlds.generate import generate
from tests.worlds.messages import read_messages
from tests.worlds.mishaps import with_reloads
from tests.worlds.play import play
from tests.worlds.record import Record
from tests.worlds.truth import Violation
from tests.worlds.world import OUTAGES, World

BYSTANDERS = ("juniper", "sycamore")
KEPT = (*OUTAGES, "cut", "stuck", "silence")
"""Other events race with the messages, so that a pause of a moment may rightly change what follows."""
TOLERANCE_SECONDS = 2.0
"""The engine is away for a moment, and then sends what is due within a second."""


class News(NamedTuple):
    """What a message says about one service."""

    at: float
    what: str


def reloaded_world(seed: int) -> World:
    """Return a seed's services and outages, with reloads of other services around an outage."""
    world, rng = generate(seed), Random(f"twins {seed}")
    world = replace(world, events=tuple(event for event in world.events if event.kind in KEPT))
    outage = rng.choice(world.events) if world.events else None
    at = rng.choice([outage.at - 5, outage.at, outage.at + 10, outage.end]) if outage else 10.0
    world = with_reloads(rng, world, BYSTANDERS, round(max(1.0, at), 1))
    return replace(world, events=tuple(sorted(world.events)))


def differences(reloaded: Record) -> list[Violation]:
    """Play the world again without its reloads, and return where a destination heard something else of a service."""
    world = reloaded.world
    events = tuple(event for event in world.events if event.subject not in BYSTANDERS)
    quiet, news, found = (
        _news(play(replace(world, services=tuple(world.configured(())), events=events))),
        _news(reloaded),
        [],
    )
    for key in sorted(quiet.keys() | news.keys()):
        for expected, got in zip_longest(
            quiet.get(key, ()), news.get(key, ()), fillvalue=News(world.seconds, "nothing")
        ):
            at = min(expected.at, got.at)
            is_same = expected.what == got.what and abs(expected.at - got.at) <= TOLERANCE_SECONDS
            if not is_same and at < world.seconds - TOLERANCE_SECONDS:
                text = f"{key[0]} gets {got.what} about {key[1]} at {got.at:.1f} s"
                found.append(
                    Violation(at, "twins", f"{text}, but without reloads {expected.what} at {expected.at:.1f} s")
                )
                break
    return sorted(found)


def _news(record: Record) -> dict[tuple[str, str], list[News]]:
    """Return what each destination heard of each service. An update that only repeats its state is no news."""
    news, named = {}, {}
    for message in read_messages(record):
        alert = named.setdefault((message.destination, message.key), set())
        alert |= message.failing
        is_bare = not (message.failing or message.recovered)  # a pager's event has only the key
        for name in sorted(alert if is_bare else message.failing | message.recovered):
            heard = news.setdefault((message.destination, name), [])
            what = message.kind if is_bare or name in message.failing else "recovered"
            is_repeat = (
                heard
                and what in ("update", "recovered")
                and (what == "recovered") == (heard[-1].what in ("recovered", "resolved"))
            )
            if not is_repeat and name not in BYSTANDERS:
                heard.append(News(message.at, what))
    return news
