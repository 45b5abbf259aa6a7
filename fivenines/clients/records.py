"""Read what fivenines has recorded, counts and incidents, from running components or from their files (shell).

Nothing is written or locked, so the files can be read while ``fivenines up`` runs.
"""

import asyncio
import contextlib
import math
import sqlite3
from collections.abc import AsyncIterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import Self
from urllib.parse import urlsplit

from cfa.config import CfaConfig
from cfa.feeds.port import FeedUnavailable
from cfa.migrations.database.copying import migrated_file
from cfa.reports.generating.collectors import fetch_counters, open_collectors
from cfa.reports.generating.fetching import fetch_incidents, fetch_record
from cfa.reports.generating.stored_incidents import read_incidents
from cfa.reports.model.incidents import ReportedIncident
from cfa.services.ledgers import LedgerSource
from cfa.services.reading import read_record
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.requests.runs import REACH_SECONDS
from collector.config import CollectorConfig
from collector.history.manifest import ManifestError
from collector.history.reading import History
from collector.history.retention import open_history
from collector.history.storage import HistoryStorage
from collector.ledger.file import database_path
from collector.queries.ledger import LedgerReader
from fivenines.clients.alarm_engine import AlarmEngineClient
from fivenines.clients.running import running_in
from fivenines.config import Config
from fivenines_core.io.default_paths import ENGINE_DATABASE
from fivenines_core.model.listening import listener_url
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.model.renames import Renames
from fivenines_core.wire.codec import UnobservedRow
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.totals import Totals


class HistorySource:
    """A report's data source that adds up all ledgers in a history, the collectors' long-term Parquet files."""

    def __init__(self, history: History) -> None:
        self._history = history

    async def totals(self, kind: str, start: float, end: float, parts: PartDetail = "all") -> Totals:  # noqa: ARG002
        """Return the period's request totals. If a five-minute interval was revised, its latest revision is used."""
        return await asyncio.to_thread(self._history.totals, kind, start, end)

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:  # noqa: ARG002
        """Return no rows: records of skipped probes are in the collectors' own databases, not in the history."""
        return []

    async def excluded_times(self) -> list[LedgerExclusion]:
        """Return no exclusions: the history only flags the intervals that they touch."""
        return []


@dataclass(frozen=True)
class Records:
    """The places of an installation's counts and incidents. Every failure to read them is an ``OSError``.

    The type of ``counts`` says how the counts are read:

    * ``CollectorConfig``: from the folder and the history of that collector.
    * ``HistoryStorage``: from a history alone.
    * None: through the APIs of the collectors that ``config`` names.

    ``incidents`` is the alarm engine's file (a ``Path``) or its URL (a ``str``), or None if there is neither.
    """

    config: CfaConfig
    counts: CollectorConfig | HistoryStorage | None = None
    incidents: Path | str | None = None

    @classmethod
    def of(cls, config: Config) -> Self:
        """Use the files of the components that keep them on this machine, and the APIs of the others."""
        collector, cfa = config.collector, config.cfa
        # For settings that the file leaves out, assume what ``fivenines up`` does: the engine reads this collector, and
        # both keep their files in ``state_dir``.
        if "collector" not in cfa.model_fields_set:
            url = listener_url(collector.host, collector.port, tls=bool(collector.tls_certificate_file))
            cfa = cfa.model_copy(update={"collector": url})
        if "data_dir" not in collector.model_fields_set and (config.state_dir / "collector").exists():
            collector = collector.model_copy(update={"data_dir": config.state_dir / "collector"})
        engine_folder = cfa.data_dir
        if "data_dir" not in cfa.model_fields_set and (config.state_dir / "cfa").exists():
            engine_folder = config.state_dir / "cfa"
        engine_file = engine_folder / ENGINE_DATABASE
        hosts = [urlsplit(url).hostname for url in cfa.ledger_urls]
        is_ledger_local = len(hosts) == 1 and hosts[0] in (collector.host, "localhost", "127.0.0.1", "::1")
        return cls(
            config=cfa,
            counts=collector if is_ledger_local and database_path(collector.data_dir).exists() else None,
            incidents=engine_file if engine_file.exists() else listener_url(cfa.host, cfa.port),
        )

    @cached_property
    def _engine_file(self) -> Path:
        """The file that ``incidents`` names, with its rows in today's shapes."""
        assert isinstance(self.incidents, Path)
        return migrated_file(self.incidents, self.config)

    @contextlib.asynccontextmanager
    async def open_ledger(self, span: tuple[int, int] | None = None) -> AsyncIterator[LedgerSource]:
        """Yield the source of counts. If only a ``span`` of time will be read, it opens faster."""
        if span:
            # What a run of failures at an edge of the span costs depends on the counts beyond that edge.
            span = (span[0] - REACH_SECONDS, span[1] + REACH_SECONDS)
        try:
            if self.counts is None:
                async with open_collectors(self.config) as collectors:
                    yield collectors
            elif isinstance(self.counts, CollectorConfig):
                own_history = open_history(self.counts, span=span)
                renames = Renames(self.counts.renamed)
                reader = LedgerReader(self.counts.data_dir, own_history, renames, kept_share=self.counts.kept_share)
                with contextlib.closing(reader):
                    yield reader
            else:
                with contextlib.closing(History(self.counts, span=span)) as history:
                    await asyncio.to_thread(_load_manifests, history)
                    yield HistorySource(history)
        except FeedUnavailable as error:
            urls = ", ".join(map(without_secrets, self.config.ledger_urls))
            raise OSError(
                f"cannot read the collector at {urls} ({error}). Start it, or run this in the folder of `fivenines up`"
            ) from error
        except (sqlite3.Error, ManifestError) as error:
            raise OSError(f"cannot read the ledger ({error}). Check it with `fivenines ledger verify`") from error

    async def read_counters(self, starts: range) -> Totals | None:
        """Return the sums of the bulk counter feed, which only a running collector can give; None if there is none."""
        try:
            return await fetch_counters(self.config, starts)
        except FeedUnavailable as error:
            raise OSError(f"cannot read the collector at cfa.counters_feed ({error})") from error

    async def read_incidents(self, start: float, end: float, *, titled: bool = True) -> list[ReportedIncident]:
        """Return the incidents of ``[start, end)``. Without ``titled``, their titles may be left out to save time."""
        if self.incidents is None:
            raise OSError(
                "incidents are kept by the alarm engine: give its URL, or the state folder that has its files"
            )
        if isinstance(self.incidents, Path):
            return await asyncio.to_thread(
                read_incidents,
                self._engine_file,
                self.config.inventory,
                start,
                end,
                titled_from=0.0 if titled else math.inf,
            )
        return await fetch_incidents(self.incidents, start, end, AlarmEngineClient.from_config(self.config).headers)

    async def read_record(self, since: float, now: float) -> UptimeRecord:
        """Return the alarm engine's record of outages and watched time; an empty one if there is no engine."""
        if self.incidents is None:
            return UptimeRecord()
        if isinstance(self.incidents, Path):
            # If the file is STATE_DIR/cfa/cfa.sqlite, prefer an engine that is running in that state folder.
            if running := running_in(self.incidents.parent.parent):  # its file is up to two minutes behind
                with contextlib.suppress(OSError):
                    headers = AlarmEngineClient.from_config(self.config).headers
                    return await fetch_record(running.instance.engine_url, since, headers)
            return await asyncio.to_thread(
                read_record, self._engine_file, self.config.region, self.config.inventory, since, now
            )
        return await fetch_record(self.incidents, since, AlarmEngineClient.from_config(self.config).headers)


def _load_manifests(history: History) -> None:
    """Load a history's manifests. An empty local folder is taken to be the history of a collector that just started."""
    history.refresh()
    storage = history.storage
    if history.catalog.ledgers() or storage.list("manifests"):
        return
    is_empty_folder = Path(storage.address).is_dir() and not storage.list()
    if not is_empty_folder:
        raise FileNotFoundError(
            f"no hour of a ledger in {storage.address}: give what collector.history.url names (by default the folder"
            " history in collector.data_dir). An hour is there about 15 minutes after its end"
        )
