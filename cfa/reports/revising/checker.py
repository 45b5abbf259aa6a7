"""Check the editions for changes in the background, while somebody looks at their list (shell)."""

import asyncio
import logging
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple

from cfa.config import CfaConfig
from cfa.config.report import ReportConfig
from cfa.feeds.port import FeedUnavailable
from cfa.reports.generating.collectors import fetch_unstored
from cfa.reports.generating.job_process import run_in_child
from cfa.reports.generating.order import Order, with_engine_state
from cfa.reports.model.period import Period
from cfa.reports.publishing.edition import Edition, edition_name
from cfa.reports.revising.baseline import Check, read_check, read_figures, save_check
from cfa.reports.revising.corrections import as_known_at, corrections_of, digest_of
from cfa.services.live import LiveUptime
from cfa.state.database import EngineDatabase
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import RETENTION_SECONDS
from fivenines_core.io.background_refresh import BackgroundRefresh
from fivenines_core.wire.exclusion import LedgerExclusion

logger = logging.getLogger("cfa.weekly")

WAIT_SECONDS = 0.5
"""The list waits this long for a check, which is usually enough to find the editions that must be computed again."""
REST_SECONDS = 5.0


class _Suspect(NamedTuple):
    """An edition whose period has other ``corrections`` than at its last check."""

    edition: Edition
    period: Period
    corrections: str


class EditionChecker:
    """Computes one edition at a time, the newest first. ``pending`` are the folders of those that await their turn."""

    def __init__(
        self, config: CfaConfig, database: EngineDatabase, uptime: LiveUptime, clock: Callable[[], float]
    ) -> None:
        self._config = config
        self._database = database
        self._uptime = uptime
        self._clock = clock
        self._refresh = BackgroundRefresh(WAIT_SECONDS)
        self.pending: set[Path] = set()

    def folder_of(self, edition: Edition) -> Path:
        """Return the folder of an edition."""
        return self._config.reports_dir / edition_name(edition.period, edition.key)

    async def refresh(self, editions: Sequence[Edition]) -> None:
        """Start a check if one is due, and wait briefly for it."""
        # Without its oldest outages, a period would seem to have improved.
        kept_from = self._clock() - RETENTION_SECONDS
        recent = [edition for edition in editions if Period.parse(edition.period).start > kept_from]
        if recent and self._refresh.is_due:
            self._refresh.start(self._check(recent))
        await self._refresh.wait_briefly()

    async def close(self) -> None:
        """Cancel a running check."""
        await self._refresh.close()

    async def _check(self, editions: Sequence[Edition]) -> None:
        try:
            record = await self._uptime.record(min(Period.parse(edition.period).start for edition in editions))
            exclusions = await self._uptime.ledger_exclusions()
            suspects = await asyncio.to_thread(list, self._suspects(editions, record, exclusions))
            self.pending = {self.folder_of(suspect.edition) for suspect in suspects}
            for suspect in suspects:
                await self._revise(suspect)
        except (FeedUnavailable, OSError) as error:
            logger.warning("cannot check whether the figures of earlier reports have changed: %s", error)
        finally:
            self._refresh.rest(REST_SECONDS)

    def _suspects(
        self, editions: Sequence[Edition], record: UptimeRecord, exclusions: Sequence[LedgerExclusion]
    ) -> Iterator[_Suspect]:
        corrections = corrections_of(record, exclusions, self._config.inventory.renames)
        for edition in editions:
            if check := read_check(self.folder_of(edition)) or self._first_check(edition, record, exclusions):
                period = Period.parse(edition.period, check.time_zone)
                digest = digest_of(corrections, period)
                if digest != check.corrections:
                    yield _Suspect(edition, period, digest)

    def _first_check(
        self, edition: Edition, record: UptimeRecord, exclusions: Sequence[LedgerExclusion]
    ) -> Check | None:
        """Take an edition without a readable check to have had all corrections, except those known to be newer."""
        folder = self.folder_of(edition)
        figures = read_figures(folder)
        if figures is None:
            return None
        known = corrections_of(as_known_at(record, edition.made_at), exclusions, self._config.inventory.renames)
        period = Period.parse(edition.period, figures.time_zone)
        check = Check(time_zone=period.zone, corrections=digest_of(known, period))
        save_check(folder, check)
        return check

    async def _revise(self, suspect: _Suspect) -> None:
        edition, period, corrections = suspect
        unstored = await fetch_unstored(self._config, period.start, period.end)
        if unstored.sources or unstored.problem:  # the report would lack these counts, so it waits for a later check
            return
        order = Order(self._config, self._settings_of(edition), period, self._clock())
        order = await with_engine_state(order, self._database, self._uptime.record)
        await run_in_child("revise", order, self.folder_of(edition), corrections, program="cfa.reports.revision_job")
        self.pending.discard(self.folder_of(edition))

    def _settings_of(self, edition: Edition) -> ReportConfig:
        """Return the settings of an edition's report. If that is no longer configured, they follow from the edition."""
        configured = (report for report in self._config.all_reports if report.key == edition.key)
        own = {"title": edition.title, "only": tuple(edition.services), "public": edition.public}
        return next(configured, self._config.default_report.model_copy(update=own))
