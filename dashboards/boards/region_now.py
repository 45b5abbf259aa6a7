"""The Grafana dashboard *Region now*, which shows the zones, endpoints and operations that are failing (pure)."""

from dashboards.boards import panels as p
from dashboards.boards import queries as q
from dashboards.boards.board import board
from dashboards.boards.budgets import availability


def _window(metric: str, kind: str, windows: str) -> str:
    """Return PromQL for an alarm engine gauge over rolling ``windows``, for one ``kind`` of scope, such as zones."""
    return q.if_observed(q.engine(metric, f'scope_kind="{kind}"', f'window=~"{windows}"'))


def _availability(kind: str, *, fallback: str = "") -> dict[str, str]:
    """Return the graph lines for the five-minute availability of each scope of one kind, and for the objective."""
    scopes = f"min by (scope) ({_window('cfa_availability_ratio', kind, '5m')})"
    return {
        "{{scope}}": f"{scopes} or on () {fallback}" if fallback else scopes,
        "objective": f"max({q.engine('cfa_objective_ratio')})",
    }


def _attempts(results: str, by: str = "zone, endpoint") -> str:
    """Return PromQL for the number of recent probes whose result matches the pattern ``results``."""
    matcher = f'result=~"{results}"'
    return f"sum by ({by}) ({q.engine('cfa_matrix_attempts', q.ZONE, matcher)})"


_BY_LOCATION = f"{_attempts('good', 'zone')} / ({_attempts('good|bad', 'zone')} > 0)"
_LATENCY = q.engine("cfa_matrix_latency_seconds", q.ZONE, 'quantile="0.99"')

BOARD = board(
    "region-now", "Region now", "Which zones, endpoints and operations fail, as canaries see it.",
    [
        p.single_stat("Open pages", "The console names the cause of each.", p.FAULTS, q.open_incidents("page")),
        p.single_stat("Open tickets", "Incidents that wake nobody.", p.WARNINGS, q.open_incidents("ticket")),
        p.single_stat(
            "Last 5 minutes", "Availability of reads or of writes, whichever is worse.",
            p.AVAILABILITY, f"min({_window('cfa_availability_ratio', 'region', '5m')})",
        ),
        p.single_stat(
            "Budget left", "The error budget for availability, of the service that has least left.",
            p.BUDGET, q.budget_left(f"min({availability().left})"),
        ),
        p.single_stat(
            "Cells seen", "The share of the matrix with a result in the last minute.",
            p.Scale("percentunit", 0, {0: "red", 0.9: "orange", 1: "blue"}),
            f"avg({_attempts('good|bad', 'region, zone, endpoint, operation, connection')} > bool 0)",
        ),
        p.single_stat(
            "Feed lag", "Time since the alarm engine last got data from a collector.",
            p.Scale("s", 0, {0: "blue", 5: "orange", 15: "red"}), f"max({q.engine('cfa_feed_lag_seconds')})",
        ),
    ],
    [
        p.graph(
            "Availability by zone",
            "The last minute, by the canary's location. If servers name their zone, as the bundled store's do: five minutes, by each zone on the path.",
            p.AVAILABILITY, _availability("zone", fallback=f'label_replace({_BY_LOCATION}, "scope", "$1", "zone", "(.*)")'),
        ),
        p.graph("Availability by endpoint", "Rolling five minutes. If one fails, check its name and certificate.", p.AVAILABILITY, _availability("endpoint")),
        p.graph("Availability by operation", "Rolling five minutes.", p.AVAILABILITY, _availability("operation")),
    ],
    [
        p.value_table(
            "The last minute, worst first", "By the canary's zone and the endpoint. A dash means unknown.",
            ("zone", "endpoint"),
            {
                "Availability": (p.AVAILABILITY, f"{_attempts('good')} / ({_attempts('good|bad')} > 0)"),
                "Failed": (p.Scale(colors={1: "red"}), _attempts("bad")),
                "Good": (p.COUNT, _attempts("good")),
                "Unobserved": (p.Scale(colors={1: "orange"}), _attempts("unobserved")),
                "Slowest p99": (p.SECONDS, f"max by (zone, endpoint) ({_LATENCY})"),
            },
            ("Availability",),
        ).height(9),
    ],
    [
        p.graph(
            "Burn rate", "At 1 the budget lasts exactly 30 days. At 14.4 an hour costs 2 % of it.",
            p.BURN, {"{{window}}": f"max by (window) ({_window('cfa_burn_rate', 'region', '5m|1h|6h')})"},
        ),
        p.graph(
            "Probe latency, p99", "The slowest cell of each operation in the last minute, from the planned start.",
            p.SECONDS, {"{{operation}}": f"max by (operation) ({_LATENCY})"},
        ),
    ],
    variable="zone",
)  # fmt: skip
