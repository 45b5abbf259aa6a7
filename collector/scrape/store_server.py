"""Interpret the metrics page of a router or storage node of the bundled store as ledger readings (pure)."""

from collections.abc import Mapping
from functools import partial

from collector.config.scrape import ScrapeTarget
from collector.scrape import deltas, exposition
from collector.scrape.exposition import Page
from collector.scrape.server import Said
from fivenines_core.wire.observation import Outcome
from fivenines_core.wire.series import Reading, Series


class StoreServer:
    """A scrape target in the bundled store. It keeps the last stored page, and a cache of each sample's series."""

    def __init__(self, target: ScrapeTarget) -> None:
        self.target = target
        self._before: Page | None = None
        self._version: str | None = None
        self._meaning: dict[str, tuple[Series, Outcome] | None] = {}

    @property
    def url(self) -> str:
        """The URL of the metrics page."""
        return self.target.url

    @property
    def headers(self) -> Mapping[str, str]:
        """Headers that request an uncompressed page, since collector and server share a data centre."""
        return {"Accept": "text/plain;version=0.0.4", "Accept-Encoding": "identity"}

    def read(self, text: str, at: float) -> Said:
        """Return the increases since the last stored page, by series."""
        page = exposition.read(text, deltas.family_of(self.target))
        readings, skipped = self._grown(page, at)
        return Said(readings=readings, gauges=page.gauges, skipped=skipped, keep=partial(self._keep, page))

    def _keep(self, page: Page) -> None:
        self._before = deltas.remembered(self._before, page)

    def _grown(self, page: Page, at: float) -> tuple[tuple[Reading, ...], int]:
        """Return the readings for the page's increases, and the number of unrecognised samples."""
        if len(self._meaning) > 2 * exposition.SAMPLES_MAX or page.version != self._version:
            self._meaning.clear()
            self._version = page.version
        increases: dict[Series, dict[Outcome, int]] = {}
        skipped = 0
        for sample, increase in deltas.increases(self._before, page).items():
            if sample not in self._meaning:
                self._meaning[sample] = deltas.series_of(sample, self.target, self._version)
            series_and_outcome = self._meaning[sample]
            if series_and_outcome is None:
                skipped += 1
                continue
            counts = increases.setdefault(series_and_outcome[0], {})
            counts[series_and_outcome[1]] = counts.get(series_and_outcome[1], 0) + increase
        return deltas.readings(increases, at), skipped
