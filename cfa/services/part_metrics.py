"""Export a service's worst parts, such as tenants, as Prometheus metrics (pure).

Only a few parts are named, however many there are. They are the worst of 30 days, which seldom change, and their rank
is no label. So Prometheus stores new series only when a part first becomes one of them.
"""

from collections import Counter
from collections.abc import Iterator, Sequence

from prometheus_client.core import Metric

from cfa.services.metrics import VERDICTS
from cfa.statistics.metric_families import gauge
from cfa.uptime.part_calculator import PartUptime

MAX_EXPORTED_PARTS = 10


def part_metrics(
    service: str, lines: Sequence[PartUptime], verdicts: Counter[str], computed_at: float
) -> Iterator[Metric]:
    """Yield the metrics of one service's parts. The worst must be first, and ``verdicts`` counts all of them."""
    times = {service: computed_at}
    yield gauge("cfa_service_parts_timestamp_seconds", "Unix time of the figures of the parts", times, "service")
    # If no part has been counted, perhaps because its label is misspelt, "0 missed" would look healthy.
    missed = {service: verdicts["missed"] if verdicts else None}
    yield gauge("cfa_service_parts_missed", "Parts that have missed their objective over 30 days", missed, "service")

    labels = ("service", "part")
    worst = {(service, line.part): line for line in lines[:MAX_EXPORTED_PARTS]}
    ratios = {key: line.uptime for key, line in worst.items()}
    yield gauge("cfa_worst_part_uptime_ratio", "1 - downtime / watched time over 30 days", ratios, *labels)
    downtimes = {key: line.downtime_seconds for key, line in worst.items()}
    yield gauge("cfa_worst_part_downtime_seconds", "Downtime of 30 days", downtimes, *labels)
    most = {key: line.most_downtime_seconds for key, line in worst.items()}
    yield gauge("cfa_worst_part_most_downtime_seconds", "Downtime of 30 days, with all unknown time", most, *labels)
    codes = {key: VERDICTS[line.uptime_verdict] for key, line in worst.items()}
    yield gauge("cfa_worst_part_uptime_verdict", "Over 30 days: 0 met, 1 undecided, 2 missed", codes, *labels)
