"""The Grafana dashboard *Alarms and their delivery*, which shows if pages reach people, and how fast (pure)."""

from dashboards.boards import panels as p
from dashboards.boards import queries as q
from dashboards.boards.board import board


def _by_destination(metric: str, *matchers: str, over: str = "max") -> str:
    """Return PromQL for an alarm engine gauge per notification destination, aggregated with the function ``over``."""
    return f"{over} by (destination) ({q.engine(metric, *matchers)})"


def _time_to_page(title: str, quantile: str) -> p.Panel:
    seconds = q.engine("cfa_time_to_page_month_seconds", f'quantile=~"{quantile}"')
    description = "From the first failed probe until a destination had the page, over 30 days."
    return p.single_stat(
        title, description, p.Scale("s", 1, words={q.NONE: "no page yet"}), q.or_else(f"max({seconds})", q.NONE)
    )


def _events(metric: str, *matchers: str) -> str:
    """Return PromQL for a counter's events in the last interval.

    These counters do not exist until their first event, so ``increase`` alone would miss that event.
    """
    counter = q.select(metric, *matchers)
    was_up = f"{q.select('cfa_active')} offset $__rate_interval"
    first = f"{counter} unless {counter} offset $__rate_interval and on (region, instance) {was_up}"
    return q.or_else(f"sum(({first}) or round(increase({counter}[$__rate_interval])))", 0)


_BROKEN = _by_destination("cfa_destination_broken")
# In PromQL, "A or 0 * B" is A, and 0 wherever only B has a value. So a destination without a queue shows 0, and so does
# a region whose engine has vanished within the last hour.
_PENDING = f"{_by_destination('cfa_outbox_pending', over='sum')} or 0 * {_BROKEN}"
_ACTIVE = f"sum by (region) ({q.fresh('cfa_active')} or 0 * last_over_time({q.select('cfa_active')}[1h]))"

BOARD = board(
    "alarms", "Alarms and their delivery", "Whether pages reach people, and how fast.",
    [
        p.single_stat("Open pages", "The console names the cause of each.", p.FAULTS, q.open_incidents("page")),
        p.single_stat("Broken destinations", "They have accepted no page for too long. Check keys and network.", p.FAULTS, f"sum({_BROKEN})"),
        _time_to_page("Time to page, median", "0.5"),
        _time_to_page("Time to page, worst", "1|1.0"),
        p.single_stat(
            "Heartbeat age", "Time since the dead-man's switch (cfa.heartbeat) accepted a heartbeat.",
            p.Scale("s", 0, {0: "blue", 120: "orange", 300: "red"}, {q.NONE: "none sent"}),
            q.or_else(f"max({q.engine('cfa_heartbeat_age_seconds')})", q.NONE),
        ),
        p.single_stat(
            "Active engines", "Each region needs exactly one. With none, nobody is paged.",
            p.Scale(colors={0: "red", 1: "blue", 2: "orange"}), f"min({_ACTIVE} != 1) or min({_ACTIVE})",
        ),
    ],
    [
        p.value_table(
            "Open incidents of services", "Only this table follows the choice of groups. Incidents of the monitoring itself are on the console.",
            ("service", "incident", "severity"), {"First failure": (p.MOMENT, q.in_groups(q.incidents()))}, ("Severity", "First failure"),
        ).height(5),
    ],
    [
        p.value_table(
            "Destinations", "Test them with a fire drill: a destination counts as broken only after it has refused a page.",
            ("destination",),
            {
                "Broken": (p.Scale(colors=p.FAULTS.colors, words={0: "no", 1: "yes"}), _BROKEN),
                "Notices waiting": (p.WARNINGS, _PENDING),
                "Longest wait": (p.Scale("s", 0, p.FAULTS.colors), _by_destination("cfa_page_waits_seconds")),
            },
            ("-Broken", "-Notices waiting"),
        ).height(5),
    ],
    [
        p.graph("Open incidents", "Only a page wakes people.", p.COUNT, {severity: q.open_incidents(severity) for severity in ("watch", "ticket", "page")}),
        p.graph(
            "Notices", "Each counts once, whatever the number of destinations.",
            p.COUNT,
            {
                "resolve": _events("cfa_pages_total", 'event="resolve"'),
                "update": _events("cfa_pages_total", 'event="update"'),
                "ticket": _events("cfa_pages_total", 'event="ticket"'),
                "page": _events("cfa_pages_total", 'event="trigger"'),
            },
        ),
        p.graph(
            "Deliveries", "Attempts at all destinations. A second route is a fallback or an escalation.",
            p.COUNT,
            {
                "accepted": _events("cfa_deliveries_total", 'outcome="delivered"'),
                "second route": _events("cfa_second_route_notices_total"),
                "failed": _events("cfa_deliveries_total", 'outcome=~"failed|abandoned"'),
            },
        ),
    ],
    variable="group",
)  # fmt: skip
