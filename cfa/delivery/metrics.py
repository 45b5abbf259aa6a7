"""Prometheus metrics on delivery: time to page, broken destinations, fallbacks, heartbeats and active role (shell)."""

from collections.abc import Iterator

from prometheus_client.core import HistogramMetricFamily, Metric
from prometheus_client.registry import Collector

from cfa.delivery.dispatch import DeliveryMonitor
from cfa.delivery.heartbeat import HeartbeatSender
from cfa.delivery.outbox import Outbox
from cfa.statistics.metric_families import counter, gauge, quantiles

ACTIVE = ("cfa_active", "1 while this alarm engine is the one that tells people")


class DeliveryMetrics(Collector):
    """Collector of the delivery metrics. An engine that runs ``alone`` is reported as active; a pair reports itself."""

    def __init__(
        self, outbox: Outbox, dispatch: DeliveryMonitor, heartbeat: HeartbeatSender | None, *, alone: bool
    ) -> None:
        self._outbox, self._dispatch, self._heartbeat, self._alone = outbox, dispatch, heartbeat, alone

    def collect(self) -> Iterator[Metric]:
        """Yield the delivery metrics. The 30-day statistics come from the database, so they survive a restart."""
        yield self._time_to_page()
        stats, rows = self._dispatch.view["time_to_page"], self._dispatch.view["destinations"]
        month = {"0.5": stats["p50_seconds"], "0.95": stats["p95_seconds"], "1": stats["most_seconds"]}
        yield quantiles(
            "cfa_time_to_page_month_seconds", "The same of 30 days, to the first destination", month, "quantile"
        )
        broken, waits = ({row["name"]: row[key] for row in rows} for key in ("broken", "page_waits_seconds"))
        yield gauge("cfa_destination_broken", "1 while a destination takes no pages", broken, "destination")
        yield gauge("cfa_page_waits_seconds", "How long the oldest refused page has waited", waits, "destination")
        yield counter("cfa_second_route_notices", "Notices added beside the plan", self._dispatch.added, "origin")
        if (heartbeat := self._heartbeat) is not None:
            outcomes = {outcome: heartbeat.outcomes[outcome] for outcome in ("sent", "failed", "withheld")}
            yield counter("cfa_heartbeats", "Signs of life by outcome", outcomes, "outcome")
            yield gauge("cfa_heartbeat_age_seconds", "Seconds since a sign of life was taken", heartbeat.age_seconds)
        if self._alone:
            yield gauge(*ACTIVE, 1)

    def _time_to_page(self) -> Metric:
        family = HistogramMetricFamily(
            "cfa_time_to_page_seconds",
            "From the first failure's start until a destination had the page",
            labels=("destination",),
        )
        for name, (buckets, total) in self._outbox.time_to_page.histograms().items():
            family.add_metric([name], buckets, total)
        return family
