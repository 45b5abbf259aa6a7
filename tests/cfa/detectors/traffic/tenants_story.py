"""A story of scraped servers whose tenants get statuses of their own."""

import json
from collections import Counter, defaultdict
from dataclasses import replace

from fivenines.config import parse
from fivenines_core.wire.categories import Outcome
from tests.cfa.detectors.traffic.servers_story import STEP, ServersStory, Serves

TENANTS = ("acme", "birch", "cedar", "dune", "elm", "fir", "gum", "hazel", "ivy", "juniper")
THREE = TENANTS[:3]


def get(status: int, tenants=THREE, share: float = 1.0) -> dict[str, dict[int, float]]:
    """Return that a share of these tenants' requests gets a status. Status 0 means that they are not sent."""
    return {tenant: {status: share} for tenant in tenants}


class TenantsStory(ServersStory):
    """It begins with a quarter of an hour in which all is well. ``rates`` are the tenants' requests a second."""

    def __init__(self, rates=None, *, sections=None, **settings) -> None:
        self._sections = sections or {}
        super().__init__(**settings)
        self.rates = rates or dict.fromkeys(TENANTS, 2.0)
        self.serve(60).with_a_week_of(round(sum(self.rates.values()))).serve(900)

    def _parse(self, services, _sections):
        return parse(json.dumps({"services": services, **self._sections}), "story.yaml")

    def serve(self, seconds: int, statuses=None, extra=None) -> TenantsStory:
        """Let time pass. ``extra`` are further requests a second, by tenant and status."""
        self._statuses = statuses or {}
        self._extra = extra or {}
        return self.play(seconds, web=Serves(1))

    def _count(self, name, host, source):
        by_status = defaultdict(Counter)
        for tenant, rate in self.rates.items():
            shares = self._statuses.get(tenant, {})
            for status, share in {200: 1 - sum(shares.values()), **shares}.items():
                by_status[status][tenant] += round(STEP * rate * share)
        for tenant, rates in self._extra.items():
            for status, rate in rates.items():
                by_status[status][tenant] += round(STEP * rate)
        refusals = {f"HTTP {status}": +each for status, each in by_status.items() if 400 <= status < 500}
        refused = sum(refusals.values(), Counter())
        counts = {Outcome.SUCCESS: by_status[200] + refused, Outcome.SERVER_FAULT: +by_status[500]}
        return replace(
            super()._count(name, host, source),
            counts={outcome: dict(by_part) for outcome, by_part in counts.items() if by_part},
            refusals={status: by_part.total() for status, by_part in refusals.items()},
            refusals_by_part={status: dict(by_part) for status, by_part in refusals.items()},
            refused_successes=dict(refused),
        )

    def resolve(self) -> TenantsStory:
        """Resolve the latest incident by hand."""
        self.act("resolve", self.sent[-1].incident.id)
        return self

    def pages(self) -> list[str]:
        """Return the titles of the pages."""
        return [title for title in self.titles() if title.startswith("PAGE")]
