"""Notice when another route begins to fail under a page whose lead has named one. That is worth an update (pure)."""

import msgspec

from cfa.detectors.traffic.model.report import MAX_WORST_PARTS
from cfa.detectors.traffic.model.thresholds import STANDING_FAILURES
from fivenines_core.wire.leads import RARE, ROUTE, Leads


class NamedRoutes(msgspec.Struct, omit_defaults=True):
    """The routes that people know to fail, and the ``further`` ones among them, which their page did not name."""

    known: set[str] = set()
    further: list[str] = []
    share: float = 0.0
    """The share of their requests that failed at the page."""

    @classmethod
    def of_page(cls, leads: Leads | None) -> "NamedRoutes":
        """Return what a page with these leads says."""
        lead = next((each for each in leads.found if each.field == ROUTE), None) if leads else None
        return cls(set(lead.values), share=lead.failed_share) if lead else cls()

    def follow(self, leads: Leads | None) -> None:
        """Take in the leads of a later tick."""
        if leads is None or not self.known:
            return
        routes = [route for field in leads.fields if field.field == ROUTE for route in field.values]
        for route in routes:
            # It must have a fair number of failures, and at least half the share that the page gave.
            is_as_bad = route.failures >= max(STANDING_FAILURES, self.share / 2 * route.requests)
            is_new = route.value != RARE and route.value not in self.known  # ``RARE`` stands for all unnamed routes
            if is_as_bad and is_new:
                self.known.add(route.value)
                self.further = [*self.further, route.value][-MAX_WORST_PARTS:]
