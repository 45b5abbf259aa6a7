"""Measure the downtime of one alert, which may stay open through healthy times (pure).

A check that is *down* counts from its quorum's first failure to its first good result, with the share of its addresses
that are down. Where only some probes fail, they are *sampled*: each failed planned probe stands for the time until the
next, and the worst check counts, as the quorum of its locations saw it.
"""

from collections.abc import Mapping

import msgspec

from cfa.config.policy import BLIND_SECONDS
from cfa.detectors.checks.target import GRACE_SECONDS, Target, Timing
from cfa.statistics.spans import Stretch, worst_of

MAX_STRETCHES = 256


class DownCheck(msgspec.Struct, kw_only=True):
    """A check that has been down at these ``addresses`` ``since`` then, and at any since ``began_at``.

    Its next result is overdue at ``known_until``.
    """

    addresses: list[str]
    since: float
    began_at: float
    known_until: float
    share: float = 1.0

    def is_known_at(self, at: float) -> bool:
        """Return whether its results have gone on until then, apart from a pause that still counts as watched."""
        return at <= self.known_until + BLIND_SECONDS

    def until(self, at: float) -> Stretch:
        """Return its downtime up to ``at``, or until its results stopped."""
        end = at if self.is_known_at(at) else max(self.since, float(round(self.known_until - GRACE_SECONDS)))
        return Stretch(self.since, end, self.share)


class DowntimeMeter(msgspec.Struct):
    """The stretches that have ``ended``, and the checks that are still ``down``.

    ``samples`` has the seconds of sampled failures by check and location; ``sampled_seconds`` of them have been counted.
    ``scope`` holds what all failing targets had in common, for maintenance of a part of the service.
    """

    ended: list[Stretch] = []
    down: dict[str, DownCheck] = {}
    samples: dict[str, dict[str, float]] = {}
    sampled_seconds: float = 0.0
    sampled_until: float = 0.0
    scope: dict[str, str] | None = None

    def widen_scope(self, check: str, address: str, zone: str | None) -> None:
        """Add a failing target."""
        own = {"endpoint": check, "router": address, "zone": zone or ""}
        known = own if self.scope is None else self.scope
        self.scope = {key: value for key, value in known.items() if value and own[key] == value}

    def follow(
        self, check: str, targets: Mapping[str, Target], counted: Target, timing: Timing, min_seconds: float
    ) -> None:
        """Apply the votes on a check, whose target ``counted`` may have changed. Shorter failures are left to samples."""
        addresses = [address for address, target in targets.items() if target.adds_downtime]
        failed_at = max((vote.failed_at for each in addresses for vote in targets[each].votes.values()), default=0.0)
        at = began_at = float(round(_changed_at(counted, timing)))
        if down := self.down.get(check):
            down.share = _share(down, targets)
            if addresses == down.addresses and down.is_known_at(failed_at):
                down.known_until = max(down.known_until, failed_at + timing.overdue_seconds)
                return
            at, began_at = max(at, down.since), down.began_at
            if at - began_at >= min_seconds:
                self.add(down.until(at))
            del self.down[check]
        if addresses and (down or counted.adds_downtime):
            known_until = failed_at + timing.overdue_seconds
            down = self.down[check] = DownCheck(
                addresses=addresses, since=at, began_at=began_at, known_until=known_until
            )
            down.share = _share(down, targets)

    def sample(self, check: str, location: str, at: float, seconds: float, locations_needed: int) -> None:
        """Count a failed planned probe that stands for so many ``seconds``."""
        by_location = self.samples.setdefault(check, {})
        by_location[location] = by_location.get(location, 0.0) + seconds
        agreed = sorted(by_location.values())[-locations_needed] if len(by_location) >= locations_needed else 0.0
        if agreed > self.sampled_seconds:
            start = max(at, self.sampled_until)
            self.sampled_until, self.sampled_seconds = start + agreed - self.sampled_seconds, agreed
            self.add(Stretch(start, self.sampled_until))

    def add(self, stretch: Stretch) -> None:
        """Add a stretch that has ended."""
        self.ended.append(stretch)
        if len(self.ended) > MAX_STRETCHES:
            self.ended = _condensed([part for _, part in worst_of(self.ended)])

    def stretches(self, at: float) -> tuple[Stretch, ...]:
        """Return the downtime up to ``at``, in order and without overlaps."""
        parts = worst_of([*self.ended, *(down.until(at) for down in self.down.values())])
        return tuple(Stretch(start, min(end, at), share) for _, (start, end, share) in parts if start < at)


def _changed_at(target: Target, timing: Timing) -> float:
    """Return when a target's downtime began, or else when it ended."""
    if not target.adds_downtime:  # one location's spool may be far ahead of the others'
        return min(
            target.up_since or target.down_until, target.down_until + timing.interval_seconds + timing.timeout_seconds
        )
    return max(target.down_from, target.outvoted_until)


def _share(down: DownCheck, targets: Mapping[str, Target]) -> float:
    """Return the share of addresses that are down. One that has not succeeded since the outage began has no say."""
    others = (target for address, target in targets.items() if address and address not in down.addresses)
    working = sum(any(vote.good_at >= down.began_at for vote in target.votes.values()) for target in others)
    return 1.0 if "" in down.addresses else len(down.addresses) / (len(down.addresses) + working)


def _condensed(stretches: list[Stretch], seconds: float = 10.0) -> list[Stretch]:
    """Join ever more distant neighbours until there is room again. The downtime stays the same."""
    joined = stretches[:1]
    for stretch in stretches[1:]:
        if (width := stretch.end - joined[-1].start) <= seconds:
            joined[-1] = Stretch(joined[-1].start, stretch.end, (joined[-1].seconds + stretch.seconds) / width)
        else:
            joined.append(stretch)
    return joined if len(joined) <= MAX_STRETCHES // 2 else _condensed(joined, 2 * seconds)
