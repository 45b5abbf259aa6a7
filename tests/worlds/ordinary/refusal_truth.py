"""Which requests were really refused, and what the manual promises for that.

A refusal is measured against the good requests just before it, so what an earlier one has left is the normal.
"""

from dataclasses import dataclass
from itertools import groupby

from tests.worlds.missing.truth import (
    CLEARLY_ABOVE_HALF,
    CLEARLY_BELOW_A_FIFTH,
    CLEARLY_QUIET_REQUESTS,
    RATE_SECONDS,
    Owed,
)
from tests.worlds.record import Record
from tests.worlds.rules.messages import Message
from tests.worlds.world import Event, Service
from tests.worlds.writers.tickets import CLEARLY_BUSY_REQUESTS
from tests.worlds.writers.truth import WritersTruth

DELIBERATE = (402, 429)
BETWEEN_A_FIFTH_AND_HALF = (0.26, 0.42)
CLEARLY_BELOW_A_TENTH, CLEARLY_ABOVE_A_TENTH = 0.07, 0.15
MANY_TENANTS = 3


@dataclass(frozen=True)
class Refusal:
    """The events with one status: one for the whole service, or one for each tenant, in the order of their starts."""

    events: tuple[Event, ...]
    owed: Owed

    @property
    def at(self) -> float:
        """The start of the first event."""
        return self.events[0].at

    @property
    def end(self) -> float:
        """The time from which everybody is served again."""
        return max(each.end for each in self.events)

    @property
    def status(self) -> int:
        """What the requests get."""
        return self.events[0].status

    def __str__(self) -> str:
        return "; ".join(f"from {each.at:.0f} s, {each}" for each in self.events)


class RefusalTruth(WritersTruth):
    """The causes and the refusals of one service. The plots let each be reported before the next begins."""

    def __init__(self, record: Record, service: Service) -> None:
        super().__init__(record, service)
        by_status = groupby(sorted(self.events("requests_refused")), key=lambda each: each.status)
        groups = [tuple(events) for _, events in by_status]
        self.refusals = [Refusal(each, self._owed(each)) for each in groups]

    def about(self, refusal: Refusal, messages: list[Message]) -> list[Message]:
        """Return the messages that come after a refusal has begun, and before any later trouble has."""
        starts = [each.at for each in self.refusals] + [each.first.at for each in self.causes]
        until = min((at for at in starts if at > refusal.at), default=self.world.seconds)
        return [each for each in messages if refusal.at < each.at <= until]

    def is_resolved_by_hand(self, refusal: Refusal) -> bool:
        """Return whether somebody has resolved a refusal's page, and thus accepted it."""
        paged = {each.incident for each in self.about(refusal, self.pages)}
        return any(act.kind == "resolve" and act.incident in paged for act in self.record.acts)

    def usual_requests(self, before: float, part: str = "") -> float:
        """Return the good requests in five minutes, at the rate since the start of the latest earlier refusal."""
        earlier = [each.at for each in self.events("requests_refused") if each.at < before]
        since = max(earlier, default=0)
        return self.good(since, before, part=part) / (before - since) * RATE_SECONDS

    def _owed(self, events: tuple[Event, ...]) -> Owed:
        start = events[0].at
        usual = [self.usual_requests(start, each.part) for each in events]
        lost = sum(each.share * requests for each, requests in zip(events, usual, strict=True))
        lost_share = lost / self.usual_requests(start)
        left = 1 - lost_share
        is_deliberate = events[0].status in DELIBERATE
        is_of_one_tenant = len(events) == 1 and bool(events[0].part)

        if left >= CLEARLY_ABOVE_HALF:
            return Owed.NOTHING if is_deliberate else _for_tenants(usual, lost_share)
        least, most = BETWEEN_A_FIFTH_AND_HALF
        if left > most:
            return Owed.ANYTHING
        if is_of_one_tenant or (is_deliberate and left >= least):
            return Owed.TICKET
        return Owed.ANYTHING if is_deliberate and left > CLEARLY_BELOW_A_FIFTH else Owed.PAGE


def _for_tenants(usual: list[float], lost_share: float) -> Owed:
    """Return what is owed if the service as a whole is served, but tenants with so many requests are locked out."""
    if len(usual) >= MANY_TENANTS and lost_share > CLEARLY_BELOW_A_TENTH:
        return Owed.PAGE if lost_share >= CLEARLY_ABOVE_A_TENTH else Owed.ANYTHING
    if max(usual) >= CLEARLY_BUSY_REQUESTS:
        return Owed.TICKET
    return Owed.NOTHING if max(usual) <= CLEARLY_QUIET_REQUESTS else Owed.NO_PAGE
