"""The Grafana dashboard *Store*: the routers, replication and disks of the bundled demo database (pure)."""

from dashboards.boards import panels as p
from dashboards.boards import queries as q
from dashboards.boards.board import board

_UP = q.fresh("up", q.ZONE, 'job=~"router|node"', 'component!=""')
_REQUESTS = ("store_requests_total", q.ZONE)
_VALID = q.rate(*_REQUESTS, q.VALID, by="component")
_LEADERS = q.fresh("store_leader", q.ZONE)

BOARD = board(
    "store", "Store", "Routers, replication and disks of the bundled store (fivenines demo).",
    [
        p.single_stat("Servers down", "Routers and storage nodes that did not answer their last scrape.", p.FAULTS, f"sum(1 - {_UP})"),
        p.single_stat(
            "Partitions without a leader", "They take no writes. This counts all zones.",
            p.FAULTS, f"sum(1 - max by (region, table, partition) ({q.fresh('store_leader')}))",
        ),
        p.single_stat(
            "Short of replicas for", "The longest time that a partition has had too few members.",
            p.Scale("s", 0, {0: "blue", 1: "orange", 60: "red"}), f"max({q.fresh('store_degraded_seconds', q.ZONE)})",
        ),
        p.single_stat(
            "Versions running", "More than one means that a deployment is under way.",
            p.Scale(colors={1: "blue", 2: "orange"}), f"count(group by (version) ({q.fresh('store_build_info', q.ZONE)}))",
        ),
    ],
    "Routers",
    [
        p.graph(
            "Requests by outcome", "Requests that never arrive are missing here. Refused ones are unsigned, malformed or too large.",
            p.RATE,
            {
                "{{outcome}}": q.rate(*_REQUESTS, by="outcome"),
                "refused": q.or_else(q.rate("store_refused_total", q.ZONE), 0, alive="store_connections"),
            },
        ),
        p.graph(
            "Failed share by router", "If one router fails, look for a deployment.",
            p.FAILURE_RATIO, {"{{component}}": f"({q.rate(*_REQUESTS, q.FAILED, by='component')} or 0 * {_VALID}) / ({_VALID} > 0)"},
        ),
        p.graph("Latency, p99", "Measured in the routers.", p.SECONDS, {"{{operation}}": q.p99("store_request_duration_seconds", q.ZONE, by="operation")}),
    ],
    "Storage nodes",
    [
        p.graph("Leaders", "When a zone fails, the others take over its partitions.", p.COUNT, {"{{zone}}": f"sum by (zone) ({_LEADERS})"}),
        p.graph(
            "Elections per minute", "Elections without a failure mean that leaders flap.",
            p.COUNT, {"{{zone}}": f"{q.rate('store_elections_total', q.ZONE, by='zone')} * 60"},
        ),
        p.graph(
            "Replica lag", "Log entries that the slowest replica has not applied.",
            p.COUNT, {"{{zone}}": f"max by (zone) ({q.fresh('store_replica_lag_entries', q.ZONE)})"},
        ),
    ],
    [
        p.graph("Disk sync, p99", "Each write waits for a sync in two zones.", p.SECONDS, {"{{zone}}": q.p99("store_wal_fsync_seconds", q.ZONE, by="zone")}),
        p.timeline("Servers", "A row shows down while one of its servers does not answer.", p.UP, f"min by (zone, job) ({_UP})", "{{zone}} {{job}}"),
    ],
    variable="zone",
)  # fmt: skip
