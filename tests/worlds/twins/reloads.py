"""The fourth promise for reloads: a world sends the same about its services with and without reloads of others."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import zip_longest
from random import Random
from typing import NamedTuple

from tests.worlds.playing.installation import RELOAD_SECONDS
from tests.worlds.playing.play import play
from tests.worlds.plots.generate import generate
from tests.worlds.plots.mishaps import with_reloads
from tests.worlds.record import Record
from tests.worlds.rules.messages import read_messages
from tests.worlds.rules.truth import Violation
from tests.worlds.world import OUTAGES, World

BYSTANDERS = ("juniper", "sycamore")
KEPT = (*OUTAGES, "cut", "stuck", "silence", "maintenance")
"""Other events race with the messages, so that a pause of a moment may rightly change what follows."""
TOLERANCE_SECONDS = 2.0
"""The engine is away for a moment, and then sends what is due within a second."""


class News(NamedTuple):
    """What a message says about one service, or a request to it."""

    at: float
    what: str


def reloaded_world(seed: int) -> World:
    """Return a seed's services and outages, with reloads of other services around an outage."""
    world, rng = generate(seed), Random(f"twins {seed}")
    world = replace(world, events=tuple(event for event in world.events if event.kind in KEPT))
    outage = rng.choice(world.events) if world.events else None
    at = rng.choice([outage.at - 5, outage.at, outage.at + 10, outage.end]) if outage else 10.0
    # The engine looks for due messages once a second. Back on a whole second, it keeps its beat and so wins the same races.
    world = with_reloads(rng, world, BYSTANDERS, round(max(1.0, at)) - RELOAD_SECONDS)
    return replace(world, events=tuple(sorted(world.events)))


def differences(reloaded: Record) -> list[Violation]:
    """Play the world again without its reloads, and return where a destination or a service got something else."""
    world = reloaded.world
    events = tuple(event for event in world.events if event.subject not in BYSTANDERS)
    quiet = play(replace(world, services=tuple(world.configured(())), events=events))
    messages = _compare("twin_messages", _news(quiet), _news(reloaded), TOLERANCE_SECONDS, world.seconds)
    return sorted([*messages, *_compare("twin_probes", _probes(quiet), _probes(reloaded), 0.1, world.seconds)])


def _compare(rule: str, quiet: dict, reloaded: dict, tolerance: float, until: float) -> Iterator[Violation]:
    """Yield the first difference for each receiver."""
    for key in sorted(quiet.keys() | reloaded.keys()):
        for expected, got in zip_longest(quiet.get(key, ()), reloaded.get(key, ()), fillvalue=News(until, "nothing")):
            at = min(expected.at, got.at)
            if at < until - tolerance and (expected.what != got.what or abs(expected.at - got.at) > tolerance):
                text = f"{got.what} at {got.at:.1f} s, but without reloads {expected.what} at {expected.at:.1f} s"
                yield Violation(at, rule, f"{' '.join(key)}: {text}")
                break


def _probes(record: Record) -> dict[tuple[str, ...], list[News]]:
    """Return the requests of each check from each location."""
    probes = {}
    for hit in record.hits:
        if hit.location and hit.service not in BYSTANDERS:
            check = f"{hit.service} {hit.target}".strip()
            probes.setdefault((check, "from", hit.location), []).append(News(hit.at, "a request"))
    return probes


def _news(record: Record) -> dict[tuple[str, ...], list[News]]:
    """Return what each destination heard of each service. An update that only repeats its state is no news."""
    news, named = {}, {}
    for message in read_messages(record):
        alert = named.setdefault((message.destination, message.key), set())
        alert |= message.failing
        is_bare = not (message.failing or message.recovered)  # a pager's event has only the key
        for name in sorted(alert if is_bare else message.failing | message.recovered):
            heard = news.setdefault((message.destination, "about", name), [])
            what = message.kind if is_bare or name in message.failing else "recovered"
            is_repeat = (
                heard
                and what in ("update", "recovered")
                and (what == "recovered") == (heard[-1].what in ("recovered", "resolved"))
            )
            if not is_repeat and name not in BYSTANDERS:
                heard.append(News(message.at, what))
    return news
