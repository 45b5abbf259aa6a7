"""The Grafana dashboard *Canary fleet*, which shows if canaries probe on time and their results arrive (pure).

A canary host is untrusted if it failed its own health checks. Its results then have the label ``recused``.
"""

from dashboards.boards import panels as p
from dashboards.boards import queries as q
from dashboards.boards.board import board

_UNTRUSTED = q.fresh("canary_recused", q.ZONE)
_QUEUE = q.fresh("canary_queue_length", q.ZONE)
_CANARY_ATTEMPTS = ("canary_probe_attempts_total", q.ZONE, 'vantage=""')
# A host that is scraped now has its value of canary_recused, 0 or 1. One that was only seen within the last hour has 2.
_HOST_STATES = (
    f"max by (region, host) ({_UNTRUSTED})"
    f" or 2 * group by (region, host) (last_over_time({q.select('canary_recused', q.ZONE)}[1h]))"
)
_HOST_SCALE = p.Scale(colors={0: "blue", 1: "orange", 2: "red"}, words={0: "probing", 1: "recused", 2: "silent"})
_LOCATION_SCALE = p.Scale(
    colors={0: "blue", 1: p.GRAY, 2: "orange", 3: "red"},
    words={0: "reporting", 1: "waiting", 2: "problem", 3: "silent"},
)


def _by_location(metric: str, *matchers: str) -> str:
    return f"max by (region, location) ({q.engine(metric, *matchers)})"


_STATES = _by_location("cfa_location_state")
_COLUMNS = {
    "State": (_LOCATION_SCALE, _STATES),
    "Last seen": (p.MOMENT, f"1000 * {_by_location('cfa_location_last_seen_timestamp_seconds')}"),
    "Checks": (p.COUNT, _by_location("cfa_location_checks")),
    "Assigned": (p.COUNT, _by_location("cfa_location_assigned_checks")),
    "Configuration": (p.Scale(colors={0: "orange", 1: "text"}, words={0: "outdated", 1: "up to date"}), _by_location("cfa_location_up_to_date")),
    "Available": (p.AVAILABILITY, _by_location("cfa_location_availability_ratio")),
    "Median": (p.SECONDS, _by_location("cfa_location_latency_seconds", 'quantile="0.5"')),
    "p99": (p.SECONDS, _by_location("cfa_location_latency_seconds", 'quantile="0.99"')),
}  # fmt: skip

BOARD = board(
    "canary-fleet", "Canary fleet", "Whether canaries probe on time and their results arrive.",
    [
        p.single_stat("Locations reporting", "They report, and have no problem.", p.Scale(colors={0: "red", 1: "blue"}), f"sum({_STATES} == bool 0)"),
        p.single_stat("Locations with a problem", "The console's page Locations gives the remedy.", p.WARNINGS, f"sum({_STATES} == bool 2)"),
        p.single_stat("Locations silent", "They have stopped reporting to the centre.", p.FAULTS, f"sum({_STATES} == bool 3)"),
        p.single_stat("Checks that nobody runs", "No location runs them.", p.FAULTS, f"sum({q.engine('cfa_checks_unwatched')})"),
    ],
    [
        p.value_table(
            "Locations, worst first", "Availability and latency cover all services in the last 24 hours, as on the console.",
            ("region", "location"), _COLUMNS, ("-State", "Available", "Location"),
        ),
    ],
    [p.timeline("Locations over time", "The state of each location.", _LOCATION_SCALE, _STATES, "{{location}}")],
    "Canaries with a metrics port (joined ones have none)",
    [
        p.single_stat("Hosts probing", "Canary hosts that pass their self-check.", p.Scale(colors={0: "red", 1: "blue"}), f"sum(({_HOST_STATES}) == bool 0)"),
        p.single_stat("Hosts recused", "They failed their self-check. Their results are stored but not used.", p.WARNINGS, f"sum({_UNTRUSTED})"),
        p.single_stat("Hosts silent", "Prometheus reached them in the last hour and does not now.", p.FAULTS, f"sum(({_HOST_STATES}) == bool 2)"),
        p.single_stat(
            "Ledger", "If a collector cannot write, check its disk.",
            p.Scale(colors=p.UP.colors, words={0: "not writable", 1: "writable"}), f"min({q.fresh('collector_ledger_writable')})",
        ),
    ],
    [
        p.timeline("Hosts", "The state of each canary host.", _HOST_SCALE, _HOST_STATES, "{{host}}"),
        p.graph("Probes by outcome", "Canaries keep their rate when a service fails.", p.RATE, {"{{outcome}}": q.rate(*_CANARY_ATTEMPTS, by="outcome")}),
        p.graph(
            "Freshness across regions", "Age of each other region's heartbeat in a global table. Empty without global tables.",
            p.SECONDS,
            {"{{source}} → {{region}}, {{table}}": f"max by (region, source, table) ({q.fresh('canary_freshness_seconds', q.ZONE)})"},
        ),
    ],
    [
        p.graph(
            "Late starts, p99", "From the planned to the real start. Late canaries lack CPU.",
            p.SECONDS, {"{{zone}}": q.p99("canary_probe_lateness_seconds", q.ZONE, by="zone")},
        ),
        p.graph(
            "Probes without a result", "They count as neither good nor bad.",
            p.RATE, {"{{zone}}": f"{q.rate('canary_unobserved_probes_total', q.ZONE, by='zone')} or 0 * {q.rate(*_CANARY_ATTEMPTS, by='zone')}"},
        ),
        p.graph("Batches waiting", "A queue grows while its canary cannot reach a collector.", p.COUNT, {"{{host}}": f"max by (host) ({_QUEUE})"}).axis_soft_max(10),
    ],
    "Collectors",
    [
        p.graph("Batches received", "Duplicates are harmless repeats.", p.RATE, {"{{result}}": q.rate("collector_batches_total", by="result")}),
        p.graph("Commit time, p99", "The time to write batches to disk.", p.SECONDS, {"p99": q.p99("collector_commit_seconds", by="job")}),
        p.graph(
            "Unread entries", "Feed entries that the alarm engine has not fetched.",
            p.COUNT, {"entries": f"max({q.fresh('collector_feed_lag_entries')})"},
        ),
    ],
    variable="zone",
)  # fmt: skip
