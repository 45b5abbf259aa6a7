"""Sample metrics pages, built with the components' own metrics classes where possible."""

from collections.abc import Callable

from prometheus_client import CollectorRegistry, generate_latest
from prometheus_client.core import Metric

from canary.reporting.metrics import Metrics as CanaryMetrics
from canary.schedule.plan import Cell
from cfa.api import metrics as cfa_metrics
from cluster.api.metrics import RouterMetrics
from cluster.replica.metrics import GroupView, NodeMetrics
from collector.ingest.metrics import Metrics as CollectorMetrics
from fivenines_core.wire import api_status
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.categories import Connection, OperationClass
from tests.dashboards import samples

Page = Callable[[], bytes]


def router() -> Page:
    """Return a router's page, whose counts grow with each call."""
    metrics = RouterMetrics(CollectorRegistry(), version="0")

    def page() -> bytes:
        for _ in range(20):
            metrics.answered("orders", "write", "standard", "success", 0.004)
        metrics.answered("orders", "strong_read", "fips", "server_fault", 0.5)
        metrics.answered("orders", "strong_read", "fips", "success", 0.002)
        metrics.refused("unsigned")
        return generate_latest(metrics.registry)

    return page


def node() -> Page:
    """A storage node that leads one partition."""
    view = GroupView(
        group="g", table="orders", partition="p", role="leader", leader="n", ballot=1, committed=9, applied=9, last=9,
        lag=0, serving=True,
    )  # fmt: skip
    metrics = NodeMetrics("az1-node-1", "az1", lambda: [view])

    def page() -> bytes:
        metrics.fsync.note(0.003)
        metrics.elections.inc()
        return generate_latest(metrics.registry)

    return page


def canary() -> Page:
    """A canary process."""
    metrics = CanaryMetrics(CollectorRegistry())
    cell = Cell(index=0, check="standard", operation=OperationClass.WRITE, connection=Connection.FRESH)

    def page() -> bytes:
        metrics.stats_for(cell).success(4, 0.01)
        metrics.started(0.001)
        metrics.queue.labels("az1-canary-1").set(0)
        return generate_latest(metrics.registry)

    return page


def collector() -> Page:
    """The collector."""
    registry = CollectorRegistry()
    metrics = CollectorMetrics(registry)

    def page() -> bytes:
        metrics.batches.labels("accepted").inc()
        metrics.record_commit(0.002, 1)
        return generate_latest(registry)

    return page


def alarm_engine() -> Page:
    """Return the alarm engine's page for a sample state, from its own exporter."""
    status = samples.state("zone_down")["status"]
    for row in status["availability"]:
        row["windows"]["30d"] = row["windows"]["6h"]
    registry = CollectorRegistry()

    class Sample:
        def collect(self) -> list[Metric]:
            return [
                *cfa_metrics._window_metrics(read(status["availability"], list[api_status.Availability])),
                *cfa_metrics._matrix_families(read(status["matrix"], list[api_status.Cell])),
            ]

    registry.register(Sample())
    return lambda: generate_latest(registry)
