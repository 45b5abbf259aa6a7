"""Turn the metrics page of one of the bundled store's servers into request counts for the ledger (pure)."""

from collections.abc import Mapping
from functools import partial

from collector.config.scrape import ScrapeTarget
from collector.scrape import deltas, exposition
from collector.scrape.exposition import ScrapedPage
from collector.scrape.reader import PAGE_LIMITS, ScrapeResult
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import Reading, Series


class StoreReader:
    """Reads a server of the bundled store. It keeps the last stored page, and a cache of each sample's series."""

    limits = PAGE_LIMITS

    def __init__(self, target: ScrapeTarget) -> None:
        self.target = target
        self._baseline: ScrapedPage | None = None
        self._version: str | None = None
        self._series_by_sample: dict[str, tuple[Series, Outcome] | None] = {}

    @property
    def urls(self) -> list[str]:
        """The URL of the metrics page."""
        return [self.target.url]

    @property
    def headers(self) -> Mapping[str, str]:
        """Headers that request an uncompressed page, since collector and server share a data centre."""
        return {"Accept": "text/plain;version=0.0.4", "Accept-Encoding": "identity"}

    def read(self, text: str, at: float) -> ScrapeResult:
        """Return the increases since the last stored page, by series."""
        page = exposition.read(text, deltas.family_of(self.target))
        readings, skipped = self._readings_since_baseline(page, at)
        return ScrapeResult(
            readings=readings, gauges=page.gauges, skipped=skipped, commit=partial(self._commit_baseline, page)
        )

    def _commit_baseline(self, page: ScrapedPage) -> None:
        self._baseline = deltas.next_baseline(self._baseline, page)

    def _readings_since_baseline(self, page: ScrapedPage, at: float) -> tuple[tuple[Reading, ...], int]:
        """Return the readings for the page's increases, and the number of unrecognised samples."""
        if len(self._series_by_sample) > 2 * exposition.SAMPLES_MAX or page.version != self._version:
            self._series_by_sample.clear()
            self._version = page.version
        increases: dict[Series, dict[Outcome, int]] = {}
        skipped = 0
        for sample, increase in deltas.increases(self._baseline, page).items():
            if sample not in self._series_by_sample:
                self._series_by_sample[sample] = deltas.series_of(sample, self.target, self._version)
            series_and_outcome = self._series_by_sample[sample]
            if series_and_outcome is None:
                skipped += 1
                continue
            series, outcome = series_and_outcome
            counts = increases.setdefault(series, {})
            counts[outcome] = counts.get(outcome, 0) + increase
        return deltas.to_readings(increases, at), skipped
