"""Build the alarm engine's Prometheus ``/metrics`` from its current state at each scrape (shell).

Names and labels are listed in ``docs/reference/metrics.md``. Availability is exported per scope, such as a zone or a
service. The ``cfa_matrix_*`` metrics show the last minute's probe results per cell, which is one combination of zone,
check, operation and connection type.
"""

import asyncio
from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import chain

from prometheus_client.core import GaugeMetricFamily, Metric
from prometheus_client.exposition import generate_latest
from prometheus_client.registry import Collector

from cfa.delivery.sending.outbox import Outbox
from cfa.engine.engine import Engine
from cfa.engine.views import as_resources
from cfa.statistics.metric_families import chunk_rows, counter, gauge, quantiles
from fivenines_core.model.masking import without_secrets
from fivenines_core.wire.api_status import Availability, Cell, Status

SCOPE_KINDS = ("region", "service", "zone", "zone_service", "endpoint", "zone_endpoint", "operation", "table")
"""Kinds of scope that are exported. Partitions are unbounded in number and available only through the API."""
MAX_SCOPES_PER_KIND = 100
MAX_CELLS = 5_000
"""The limit on exported cells. A cell takes seven series, and 30 locations with 1,000 checks make 30,000 cells."""
_WINDOW_LABELS = ("scope_kind", "scope", "side", "window")
_CELL_LABELS = ("zone", "endpoint", "operation", "connection")


class CfaMetrics(Collector):
    """Prometheus collector of the engine's metrics.

    The API sets four attributes before each scrape: ``status`` (the evaluator's status), ``pending`` (undelivered
    notifications by destination), ``pages`` (notifications by kind) and ``refused`` (rejected API requests by reason).
    """

    def __init__(self, engine: Engine, outbox: Outbox) -> None:
        self._engine = engine
        self._outbox = outbox
        self.status = Status(at=0.0)
        self.pending: dict[str, int] = {}
        self.pages: dict[str, int] = {}
        self.refused: dict[str, int] = {}

    def collect(self) -> Iterator[Metric]:
        """Yield the metrics for availability, incidents, deliveries and the feed."""
        rows, engine = self.status.availability, self._engine
        # Each service is exported under the scope ``table`` too, for queries and alerts that use that name.
        yield from _window_metrics([*rows, *as_resources(rows)])
        untrusted = {(host.host, host.zone): 1 for host in self.status.untrusted}
        yield gauge("cfa_recused", "1 for a canary host whose results are not trusted", untrusted, "host", "zone")
        yield gauge("cfa_objective_ratio", "The default objective", self.status.objective)
        severities = Counter(page=0, ticket=0, watch=0)
        severities.update(
            incident.severity
            for incident in (*engine.counter_incidents(), *engine.evaluator.incidents())
            if incident.state == "open"
        )
        yield gauge("cfa_incidents_open", "Open incidents", severities, "severity")
        yield counter("cfa_pages", "Notifications by kind", self.pages, "event")
        yield gauge("cfa_outbox_pending", "Notifications not yet delivered", self.pending, "destination")
        yield counter("cfa_deliveries", "Delivery attempts", self._outbox.outcomes, "destination", "outcome")
        yield counter("cfa_refused", "API requests refused by reason", self.refused, "reason")
        latest = (versions.latest for versions in engine.evaluator.deployments.services.values())
        deployed = {(each.service, each.version): each.at for each in latest if each}
        yield gauge(
            "cfa_service_deployment_timestamp_seconds", "Time of the latest deployment", deployed, "service", "version"
        )
        yield from self._feed_metrics()

    def _feed_metrics(self) -> Iterator[Metric]:
        engine = self._engine
        yield gauge("cfa_feed_lag_seconds", "Seconds since the last feed entry", engine.seconds_since_last_entry)
        feeds = {without_secrets(feed.url): feed.ok for feed in engine.feeds}
        yield gauge("cfa_feed_of_collector_up", "1 while this collector's feed is readable", feeds, "collector")
        yield gauge("cfa_feed_up", "1 while the feed can be read and evaluated", float(engine.feed_error is None))
        yield gauge("cfa_feed_cursor", "Position of the last evaluated feed entry", engine.progress.cursor)
        yield counter("cfa_feed_gaps", "Times that feed entries were missed", engine.progress.feed_gaps)
        yield counter("cfa_feed_entries", "Feed entries evaluated", engine.progress.entries_evaluated)
        yield counter("cfa_step_seconds", "Time spent evaluating feed entries", engine.progress.step_seconds)
        yield gauge(
            "cfa_cells_answered", "Probe matrix cells that have responded", len(engine.progress.responding_cells)
        )
        yield gauge("cfa_cells_expected", "Cells that must respond before /ready", engine.config.matrix_cells)
        false_pages = engine.config.false_pages_per_year
        yield gauge("cfa_false_pages_per_year", "Configured tolerance for false pages per year", false_pages)


def _window_metrics(rows: list[Availability]) -> Iterator[Metric]:
    families = {
        "good": GaugeMetricFamily("cfa_window_good", "Good attempts within the rolling window", labels=_WINDOW_LABELS),
        "bad": GaugeMetricFamily("cfa_window_bad", "Bad attempts within the rolling window", labels=_WINDOW_LABELS),
        "availability": GaugeMetricFamily("cfa_availability_ratio", "good / (good + bad); absent without attempts", labels=_WINDOW_LABELS),
        "burn_rate": GaugeMetricFamily("cfa_burn_rate", "Failure ratio divided by the allowed ratio", labels=_WINDOW_LABELS),
        "budget_remaining": GaugeMetricFamily("cfa_error_budget_remaining_ratio", "1 minus the burn rate of the window", labels=_WINDOW_LABELS),
    }  # fmt: skip
    seen: dict[str, set[str]] = {}
    for row in rows:
        # The scope {"zone": "az1", "service": "shop"} is exported as "az1/shop", of the kind "zone_service".
        kind = "_".join(row.scope)
        scope = "/".join(row.scope.values())
        scopes = seen.setdefault(kind, set())
        if kind not in SCOPE_KINDS or (scope not in scopes and len(scopes) >= MAX_SCOPES_PER_KIND):
            continue
        scopes.add(scope)
        for window, values in row.windows.items():
            for name, family in families.items():
                if (value := getattr(values, name)) is not None:
                    family.add_metric([kind, scope, row.side, window], value)
    yield from families.values()


@dataclass(frozen=True)
class _SingleFamily(Collector):
    """One metric family in the form of a collector, which is what ``generate_latest`` renders."""

    family: Metric

    def collect(self) -> list[Metric]:
        return [self.family]


async def render_in_chunks(*sources: Iterable[Metric]) -> bytes:
    """Render metric families that arrive in chunks, yielding to the event loop after each chunk.

    Thousands of services take seconds to render, and evaluation must continue meanwhile.
    """
    texts: dict[str, list[bytes]] = {}
    for family in chain(*sources):
        # A family's chunks are joined, because the format allows its HELP and TYPE lines only once.
        help_line, type_line, samples = generate_latest(_SingleFamily(family)).split(b"\n", 2)
        texts.setdefault(family.name, [b"%s\n%s\n" % (help_line, type_line)]).append(samples)
        await asyncio.sleep(0)
    return b"".join(chain(*texts.values()))


def matrix_metrics(rows: list[Cell]) -> Iterator[Metric]:
    """Return the metric families of the probe matrix, in chunks. Beyond the limit, cells with failures are kept."""
    if len(rows) > MAX_CELLS:
        rows = sorted(rows, key=lambda row: not row.bad)[:MAX_CELLS]
    return chain.from_iterable(map(_matrix_families, chunk_rows(rows)))


def _matrix_families(rows: list[Cell]) -> Iterator[Metric]:
    cells = {(row.zone, row.check, row.operation, row.connection): row for row in rows}
    results = ("good", "bad", "excluded", "unobserved")
    attempts = {(*cell, result): getattr(row, result) for cell, row in cells.items() for result in results}
    yield gauge("cfa_matrix_attempts", "Attempts of the last 60 seconds by result", attempts, *_CELL_LABELS, "result")
    ratios = {cell: row.availability for cell, row in cells.items()}
    yield gauge("cfa_matrix_availability_ratio", "good / (good + bad) in the last 60 seconds", ratios, *_CELL_LABELS)
    ms = {}
    for cell, row in cells.items():
        ms[*cell, 0.5] = row.latency_ms_p50
        ms[*cell, 0.99] = row.latency_ms_p99
    seconds = {key: value and value / 1000 for key, value in ms.items()}  # None, for no response, stays None
    yield quantiles("cfa_matrix_latency_seconds", "Latency of the last 60 seconds", seconds, *_CELL_LABELS, "quantile")
