"""Decide whether a service's locked-out parts are a page or a ticket, and describe them (pure).

Several parts that are locked out together page, if they are several customers' and had enough requests. Otherwise they
share a ticket with the busy parts that are locked out alone. The rest say nothing.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from statistics import fmean

import msgspec

from cfa.detectors.traffic.model import thresholds
from cfa.detectors.traffic.model.report import KnownOfService, StopReport
from cfa.detectors.traffic.stops.locked_parts import LockedParts, LockOut
from cfa.detectors.traffic.stops.shortfall import Shortfall
from cfa.incidents.recovery_reasons import RECOVERED
from fivenines_core.model.contracts import Customer
from fivenines_core.wire.interval import INTERVAL_SECONDS
from fivenines_core.wire.part import parts_among
from fivenines_core.wire.traffic import MAX_WORST_PARTS, ROUTE_LABELS, FailedShare, FailingTraffic, TrafficSource

TICKET_WAIT_SECONDS = 20.0
"""Parts that began together are found a tick or two apart. The ticket waits, so that it does not precede their page."""


class LockOuts(msgspec.Struct):
    """The locked-out parts of one service."""

    by_source: dict[TrafficSource, LockedParts] = {}

    @property
    def open(self) -> list[LockOut]:
        """All of them, including those that have ended in this tick."""
        return [lock_out for parts in self.by_source.values() for lock_out in parts.open.values()]

    @property
    def paging(self) -> list[LockOut]:
        """Those that belong to the service's alert."""
        return [each for each in self.open if each.stop.pages]

    @property
    def announced_parts(self) -> set[str]:
        """The parts of which a page or a ticket says that they are locked out."""
        return {each.part for each in self.open if each.stop.pages or each.is_in_ticket}

    def follow(self, shortfalls: Mapping[TrafficSource, Shortfall], known: KnownOfService, now: float) -> None:
        """Forget the lock-outs that are over or resolved, follow the others, and look for new ones."""
        for name, whole in shortfalls.items():
            parts = self.by_source.setdefault(name, LockedParts())
            parts.forget([each for each in parts.open.values() if _is_over(each, known, whole)], whole)
            parts.follow(name, whole, now)

    def announce(
        self,
        muted: Collection[str],
        customer_of: Mapping[str, str],
        now: float,
        *,
        may_page: bool,
        may_open_ticket: bool,
    ) -> None:
        """Put the parts that are still refused into the page or the ticket, if they deserve it."""
        has_ticket = may_open_ticket or any(each.is_in_ticket for each in self.open)
        for parts in self.by_source.values():
            refused = [each for each in parts.open.values() if each.is_still_refused and not each.stop.end_reason]
            groups = list(_locked_out_together(refused))
            together = {each.part for group in groups for each in group}
            serious = {each.part for group in groups if _deserves_page(group, customer_of) for each in group}
            for lock_out in refused:
                stop = lock_out.stop
                is_due = now - stop.found_at >= TICKET_WAIT_SECONDS and lock_out.part not in muted
                if lock_out.part in serious and may_page:
                    stop.pages = True
                elif (lock_out.part in together or lock_out.is_busy) and is_due and has_ticket and not stop.pages:
                    lock_out.is_in_ticket = True

    def report_for_ticket(self) -> StopReport | None:
        """Describe the ticket, if there is one. It ends with the last of its parts."""
        members = [each for each in self.open if each.is_in_ticket]
        if not members:
            return None
        going_on = [each for each in members if not each.stop.end_reason]
        description = describe_lock_outs(going_on or members)
        # A ticket is sent only once, but a part that joins later must show in its incident.
        in_order = sorted(going_on, key=lambda each: each.stop.found_at)
        later = [each.part for each in in_order if each.stop.found_at > in_order[0].stop.found_at]
        description = replace(description, further_parts=tuple(dict.fromkeys(later))[-MAX_WORST_PARTS:])
        unrecovered = (each.stop.end_reason for each in members if not each.stop.has_recovered)
        end_reason = "" if going_on else next(unrecovered, RECOVERED)
        until = max(each.stop.until for each in members)
        return StopReport(description, until, end_reason, parts=tuple(sorted({each.part for each in going_on})))


def _is_over(lock_out: LockOut, known: KnownOfService, whole: Shortfall) -> bool:
    """Return whether it has ended, or whether somebody has closed the message that stands for it."""
    stop = lock_out.stop
    if stop.pages or lock_out.is_in_ticket:
        return stop.is_over(known)
    return bool(stop.end_reason) or stop.since <= whole.flow.accepted_until


def _locked_out_together(lock_outs: Sequence[LockOut]) -> Iterator[list[LockOut]]:
    """Yield the groups of several parts that began together, and are a large enough share of the service."""
    for start in {each.stop.since for each in lock_outs}:
        group = [each for each in lock_outs if 0 <= each.stop.since - start <= thresholds.LOCKED_OUT_WITHIN_SECONDS]
        share = sum(each.share_of_all for each in group)
        if len(group) >= thresholds.LOCKED_OUT_PARTS and share >= thresholds.LOCKED_OUT_SHARE:
            yield group


def _deserves_page(group: Sequence[LockOut], customer_of: Mapping[str, str]) -> bool:
    """Return whether a group is more than one customer's expired key, or a few small sites' only visitor."""
    # Everybody calls a route, whoever's contract names it.
    owned = [each for each in group if each.part in customer_of and each.stop.part_label not in ROUTE_LABELS]
    customer_count = len({customer_of[each.part] for each in owned}) + len(group) - len(owned)
    requests = sum(each.stop.usual_rate for each in group) * INTERVAL_SECONDS
    return customer_count >= thresholds.LOCKED_OUT_PARTS and requests >= thresholds.BUSY_REQUESTS


def customers_of_parts(customers: Iterable[Customer]) -> dict[str, dict[str, str]]:
    """Return for each service the customer of each part. A part that several contracts name is nobody's own."""
    named = {(part, customer.name) for customer in customers for part in parts_among(customer.covered)}
    contract_counts = Counter(part for part, _ in named)
    by_service: dict[str, dict[str, str]] = defaultdict(dict)
    for part, customer in named:
        if contract_counts[part] == 1:
            by_service[part.service][part.name] = customer
    return by_service


def describe_lock_outs(lock_outs: Sequence[LockOut]) -> FailingTraffic:
    """Describe some lock-outs as one refusal, by the source that sees the most of them."""
    ((source, _),) = Counter(each.source for each in lock_outs).most_common(1)
    own = [each for each in lock_outs if each.source == source]
    # Only a few can be named: the latest, which are the news, and of those the busiest.
    own.sort(key=lambda each: (-each.stop.found_at, -each.stop.usual_rate))
    stops = [each.stop for each in own]
    rates = [stop.usual_rate for stop in stops]
    usual_rate = sum(rates)
    parts = [FailedShare(each.part, 1 - each.stop.left_share) for each in own]
    # Each status gets its share of all these parts' requests.
    statuses: dict[str, float] = {}
    for stop in stops:
        if stop.refusal:
            share = stop.refusal.share * stop.usual_rate / usual_rate
            statuses[stop.refusal.name] = statuses.get(stop.refusal.name, 0.0) + share
    status = max(statuses, key=lambda each: statuses[each])
    return replace(
        stops[0].describe(),
        since=min(stop.since for stop in stops),
        last_part_since=max(stop.since for stop in stops),
        stopped_per_minute=60 * usual_rate,
        missing_share=fmean([part.share for part in parts], weights=rates),
        refusal=FailedShare(status, min(1.0, statuses[status])),
        worst_parts=tuple(parts[:MAX_WORST_PARTS]),
        part_count=len(parts),
        lowest_part_share=min(part.share for part in parts),
        only_part=parts[0].name if len(parts) == 1 else None,
        is_limited_to_parts=True,
    )
