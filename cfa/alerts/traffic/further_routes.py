"""Notice when a route or a host begins to fail under a page whose leads have pointed elsewhere (pure).

A page without a lead is about all requests, so only a rise of their failed share is news.
"""

from collections.abc import Iterator

import msgspec

from cfa.detectors.leads.counts import GroupCounts
from cfa.detectors.traffic.model.thresholds import STANDING_FAILURES
from fivenines_core.wire.leads import HOST, RARE, ROUTE, Lead, Leads, ValueCounts
from fivenines_core.wire.marks import Timestamp
from fivenines_core.wire.traffic import MAX_WORST_PARTS


class NamedRoutes(msgspec.Struct, omit_defaults=True):
    """The routes and hosts that pages have named, and the ``further`` ones, which began to fail after the first."""

    leads: tuple[Lead, ...] = ()
    """Those of the latest page."""
    worst: dict[str, dict[str, GroupCounts]] = {}
    """By field and value, the worst counts at any page. So routes that fail in turns are news only once."""
    suspected_at: Timestamp | None = None
    """The end of the first counts that showed a further failure, while it is not certain to last."""
    further: list[str] = []

    def note_page(self, leads: Leads | None) -> None:
        """Record that people are told of these leads."""
        self.leads = leads.found if leads else ()
        self.suspected_at = None
        for field in leads.fields if leads else ():
            worst = self.worst.setdefault(field.field, {})
            for row in field.values:
                earlier = worst.get(row.value, _counts(row))
                worst[row.value] = max(earlier, _counts(row), key=lambda counts: counts.share)

    def follow(self, leads: Leads, paging_share: float) -> bool:
        """Take in the leads of a later tick, and return whether a further failure is enough to page by itself.

        A smaller one only joins ``further``, which is worth an update.
        """
        if leads.found and not self.leads:  # the page may have come before there were enough failures to show its lead
            self.note_page(leads)
        # One server's lead may only mean that its counts came first. If all requests then fail alike, no route is new.
        # Their share has risen, and the rule for that allows for late counts.
        names_routes = any(lead.field in (ROUTE, HOST) for lead in self.leads)
        if not self.leads or not (names_routes or leads.found):
            return False
        paging_failures = paging_share * leads.requests
        rows = list(self._newly_failing(leads, least_failures=min(paging_failures, STANDING_FAILURES)))
        if not rows:
            self.suspected_at = None
            return False
        # Counts keep a blip for a while, so the failure must show again in wholly later ones.
        self.suspected_at = self.suspected_at or leads.until
        if leads.since < self.suspected_at:
            return False
        # If one route is down, its host fails a little too, and the reverse. Only the cause is named.
        highest_share = max(_counts(row).share for row in rows)
        names = [row.value for row in rows if _counts(row).share >= highest_share / 2]
        further = list(dict.fromkeys([*self.further, *names]))
        is_news = max(row.failures for row in rows) >= paging_failures
        # Only a page pushes older names out of a full list. Otherwise each could come back with a further update.
        self.further = further[-MAX_WORST_PARTS:] if is_news else further[:MAX_WORST_PARTS]
        return is_news

    def _newly_failing(self, leads: Leads, least_failures: float) -> Iterator[ValueCounts]:
        """Yield the routes and hosts that are clearly worse than at any page, unless the page's leads explain that."""
        tables = {field.field: field.values for field in leads.fields}
        explained = sum(
            row.failures for lead in self.leads for row in tables.get(lead.field, ()) if row.value in lead.values
        )
        unexplained = leads.failures - explained
        for field in (ROUTE, HOST):
            worst = self.worst.get(field, {})
            # A value that no page has listed was among the rare ones, or else had no requests and so no failures.
            of_unlisted = worst.get(RARE, GroupCounts(good=leads.requests))
            for row in tables.get(field, ()):
                is_large = row.value != RARE and min(row.failures, unexplained) >= least_failures
                if is_large and _counts(row).is_clearly_worse_than(worst.get(row.value, of_unlisted)):
                    yield row


def _counts(row: ValueCounts) -> GroupCounts:
    return GroupCounts(good=row.requests - row.failures, failed=row.failures)
