"""A router or storage node of the bundled store: what its page counts (pure)."""

from collections.abc import Mapping
from functools import partial

from collector.config.scrape import ScrapeTarget
from collector.scrape import deltas, exposition
from collector.scrape.exposition import Page
from collector.scrape.server import Said
from fivenines_core.wire.observation import Outcome
from fivenines_core.wire.series import Reading, Series


class StoreServer:
    """Its last page that is in the ledger, and what its samples mean."""

    def __init__(self, target: ScrapeTarget) -> None:
        self.target = target
        self._before: Page | None = None
        self._version: str | None = None
        self._meaning: dict[str, tuple[Series, Outcome] | None] = {}

    @property
    def url(self) -> str:
        """Its page."""
        return self.target.url

    @property
    def headers(self) -> Mapping[str, str]:
        """Uncompressed: both are in one data centre."""
        return {"Accept": "text/plain;version=0.0.4", "Accept-Encoding": "identity"}

    def read(self, text: str, at: float) -> Said:
        """The growth since the last page, by series."""
        page = exposition.read(text, deltas.family_of(self.target))
        readings, skipped = self._grown(page, at)
        return Said(readings=readings, gauges=page.gauges, skipped=skipped, keep=partial(self._keep, page))

    def _keep(self, page: Page) -> None:
        self._before = deltas.remembered(self._before, page)

    def _grown(self, page: Page, at: float) -> tuple[tuple[Reading, ...], int]:
        """And how many samples nobody understands."""
        if len(self._meaning) > 2 * exposition.SAMPLES_MAX or page.version != self._version:
            self._meaning.clear()
            self._version = page.version
        grown: dict[Series, dict[Outcome, int]] = {}
        skipped = 0
        for sample, by in deltas.increases(self._before, page).items():
            if sample not in self._meaning:
                self._meaning[sample] = deltas.series_of(sample, self.target, self._version)
            meaning = self._meaning[sample]
            if meaning is None:
                skipped += 1
                continue
            counts = grown.setdefault(meaning[0], {})
            counts[meaning[1]] = counts.get(meaning[1], 0) + by
        return deltas.readings(grown, at), skipped
