"""A steady outage of a thousand tenants is one page for its whole hour, although small ones show it late.

A whole world of this size would take minutes, so the counts go straight to the evaluator and the planner.
"""

import numpy as np
import pytest

from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, PartReadings, Series
from tests.cfa.detectors.checks.story import Story
from tests.cfa.world import START

TENANTS = [f"t{number}" for number in range(1000)]
RATES = 200 / np.arange(1, len(TENANTS) + 1) ** 1.6
"""The largest tenant makes 200 requests a second, and the smallest one in five minutes."""
SCRAPE_SECONDS = 10
BACKGROUND_SHARE = 0.001
COUNTED = {"total": "requests_total", "bad": 'code="500"', "part": "tenant", "parts_max": len(TENANTS)}


class ThousandTenants(Story):
    """A service that a check, its servers and its clients watch. The clients' counts come a few seconds later."""

    def __init__(self, *, acknowledges: bool) -> None:
        sources = {name: COUNTED | {"scrape": f"{name}.example:9090"} for name in ("counters", "clients")}
        super().__init__({"api": sources})
        self._acknowledges = acknowledges
        self._random = np.random.RandomState(0)

    def pages(self) -> list:
        """Return the messages that woke somebody."""
        return [each for each in self.to() if each.notify == "trigger" and each.incident.severity == "page"]

    def serve(self, seconds: int, share: float) -> None:
        """Let a share of all requests and probes fail."""
        for _ in range(seconds // SCRAPE_SECONDS):
            requests = self._random.poisson(RATES * SCRAPE_SECONDS)
            failed = self._random.binomial(requests, share)
            counts = {Outcome.SUCCESS: _by_tenant(requests - failed), Outcome.SERVER_FAULT: _by_tenant(failed)}
            self._probe(SCRAPE_SECONDS - 3, share)
            self._count(Source.SERVER, counts)
            self._probe(3, share)
            self._count(Source.CUSTOMER, counts)

    def _probe(self, seconds: int, share: float) -> None:
        for _ in range(seconds):
            self.run(1, lambda _: self._random.random() < share)
            if self._acknowledges and self.pages():
                self.act("acknowledge", self.pages()[0].incident.id)
                self._acknowledges = False

    def _count(self, source: Source, counts: dict) -> None:
        at = int(START) + self.second
        series = Series(source=source, host="web", zone="az1", operation=OperationClass.CHECK, resource="api")
        parts = PartReadings(series=series, at=at, counts=counts, covered_seconds=SCRAPE_SECONDS)
        entry = FeedEntry(cursor=0, received_at=at + 0.4, host="collector", zone="", source=source, by_part=(parts,))
        self._plan(self.evaluator.step(entry))


def _by_tenant(counts: np.ndarray) -> dict[str, int]:
    return {tenant: count for tenant, count in zip(TENANTS, counts.tolist(), strict=True) if count}


@pytest.mark.proof(part="worlds")
@pytest.mark.parametrize("acknowledges", [True, False], ids=["acknowledged", "unanswered"])
@pytest.mark.parametrize("share", [0.3, 1.0])
def test_a_steady_outage_of_a_thousand_tenants_is_one_page(share, acknowledges):
    story = ThousandTenants(acknowledges=acknowledges)
    story.serve(120, BACKGROUND_SHARE)
    assert not story.pages()
    story.serve(3600, share)
    assert len(story.pages()) == 1, "\n".join(story.text(page) for page in story.pages()[:3])
