"""Read, generate and score the worlds of the noise benchmark (pure)."""

import json
import math
import random
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from statistics import median

from tests.simulated_monitor.faults import Fault, FaultKind, Message

WEEK_SECONDS = 604_800
REAL_OUTAGE_SECONDS = 300
EPISODE_GAP_SECONDS = 600
LONGEST_OUTAGE_SECONDS = 420.0


@dataclass(frozen=True, slots=True)
class History:
    """The faults of ``services`` services, which are numbered from 0, during ``seconds``."""

    services: int
    seconds: float
    faults: tuple[Fault, ...]


@dataclass(frozen=True, slots=True)
class Score:
    """How one rule did. ``pages``, ``useless`` and ``messages`` are per week; the other counts are totals."""

    pages: float
    useless: float
    messages: float
    outages: int
    missed: int
    resolved_while_down: int
    median_delay_seconds: float


def parse_worlds(text: str) -> list[History]:
    """Parse a JSON list of ``{services, seconds, faults}``. Raises ``ValueError`` if it is malformed."""
    try:
        worlds = [
            History(
                int(world["services"]),
                float(world["seconds"]),
                tuple(Fault(float(start), float(end), service, kind) for start, end, service, kind in world["faults"]),
            )
            for world in json.loads(text)
        ]
    except (KeyError, TypeError) as error:
        raise ValueError(f"expected a list of {{services, seconds, faults}}: {error!r}") from error
    if not worlds or any(world.services < 1 or not 0 < world.seconds < math.inf for world in worlds):
        raise ValueError("expected at least one world, each with a service and a duration")
    for world in worlds:
        for fault in world.faults:
            is_known = fault.kind in ("error", "hang") and fault.service in (None, *range(world.services))
            if not is_known or not 0 <= fault.start <= fault.end < math.inf:
                raise ValueError(f"a fault is [start, end, service or null, error or hang], not {list(fault[:4])}")
    return worlds


def generate_world(seed: int, *, services: int = 20, weeks: float = 6) -> History:
    """Return ordinary weeks: some outages, many blips, services that restart, and drops of the monitor's uplink."""
    rng, seconds = random.Random(seed), weeks * WEEK_SECONDS

    def starts(per_week: float) -> Iterator[float]:
        at = 0.0
        while (at := at + rng.expovariate(per_week / WEEK_SECONDS)) < seconds - 2 * LONGEST_OUTAGE_SECONDS:
            yield round(at, 1)

    def kind() -> FaultKind:
        return rng.choice(("error", "hang"))

    def duration(median_seconds: float, sigma: float) -> float:
        return round(min(LONGEST_OUTAGE_SECONDS, max(1.0, rng.lognormvariate(math.log(median_seconds), sigma))), 1)

    faults = [Fault(at, at + duration(12, 0.6), None, "hang") for at in starts(2)]
    for service in range(services):
        faults += [Fault(at, at + duration(600, 1.0), service, kind()) for at in starts(0.4)]
        faults += [Fault(at, at + duration(4, 1.2), service, kind()) for at in starts(2)]
        if service < services // 4:
            faults += [Fault(at, at + round(rng.uniform(3, 15), 1), service, "error") for at in starts(5)]
    return History(services, seconds, tuple(sorted(faults, key=lambda fault: fault.start)))


def score(worlds: Sequence[History], messages: Sequence[Sequence[Message]]) -> Score:
    """Score each world's messages against its faults.

    A page is useless if none of its services fails between one and eleven minutes later, when a person could act. An
    all-clear is wrong if one of its services has been down for more than 15 s.
    """
    pages = useless = wrong = 0
    delays: list[float | None] = []
    for world, sent in zip(worlds, messages, strict=True):
        for message in sent:
            at, faults = message.at, [fault for fault in world.faults if fault.service in message.services]
            if message.kind == "page":
                pages += 1
                useless += not any(fault.start < at + 660 and fault.end > at + 60 for fault in faults)
            elif message.kind == "resolved":
                wrong += any(fault.start + 15 < at < fault.end for fault in faults)
        for service in range(world.services):
            own = [message for message in sent if service in message.services and message.kind != "ticket"]
            own.sort(key=lambda message: message.at)
            delays += [_delay(own, start, end) for start, end in _real_outages(world, service)]
    weeks = sum(world.seconds for world in worlds) / WEEK_SECONDS
    known = [delay for delay in delays if delay is not None]
    return Score(
        pages=pages / weeks,
        useless=useless / weeks,
        messages=sum(map(len, messages)) / weeks,
        outages=len(delays),
        missed=len(delays) - len(known),
        resolved_while_down=wrong,
        median_delay_seconds=median(known) if known else math.nan,
    )


def _real_outages(world: History, service: int) -> Iterator[tuple[float, float]]:
    """Yield the start and end of each run of faults that adds up to five minutes. Leading blips are not its start."""
    runs: list[list[Fault]] = []
    for fault in sorted(fault for fault in world.faults if fault.service == service):
        if not runs or fault.start >= max(earlier.end for earlier in runs[-1]) + EPISODE_GAP_SECONDS:
            runs.append([])
        runs[-1].append(fault)
    for run in runs:
        if sum(fault.end - fault.start for fault in run) >= REAL_OUTAGE_SECONDS:
            start = min((fault.start for fault in run if fault.end - fault.start >= 60), default=run[0].start)
            yield start, max(fault.end for fault in run)


def _delay(messages: Sequence[Message], start: float, end: float) -> float | None:
    """Return the time until people knew of an outage: 0 if an alert was already open, and None if they never did."""
    is_open = False
    for message in messages:
        if message.at < start:
            is_open = message.kind != "resolved"
        elif not is_open and message.kind != "resolved" and message.at < end + 60:
            return message.at - start
    return 0.0 if is_open else None
