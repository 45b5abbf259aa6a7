"""The queries and the table of error budgets that several Grafana dashboards share (pure).

A service has an account for availability, and may have one for latency. Across regions the worst value is used.
"""

from collections.abc import Callable
from typing import NamedTuple

from dashboards.boards import panels as p
from dashboards.boards import queries as q

GONE = p.Scale("dateTimeFromNow", colors={0: "red", 1: "orange"}, words={0: "already", q.NONE: "not at this rate"})


class Account(NamedTuple):
    """The queries for one objective of each service. ``left`` is negative if the budget is overspent."""

    objective: str
    attainment: str
    left: str
    burn_rate: str
    gone_at: str

    @property
    def forecast(self) -> str:
        """When the budget is gone, as a value of ``GONE``. It is said to last only while its burn rate is known."""
        already = f"0 * abs({self.left} <= 0)"
        lasts = q.if_observed(f"(0 * {self.left} + {q.NONE} and {self.burn_rate})", on="service")
        return f"{already} or 1000 * {self.gone_at} or {lasts}"


def availability(*matchers: str) -> Account:
    """Return the account for availability. The store and DynamoDB have no uptime, so their budget counts probes."""
    in_time = q.lowest("cfa_service_uptime_verdict", *matchers)

    def in_time_or_probes(of_service: str, of_database: str) -> str:
        in_probes = q.lowest(of_database, *matchers)
        return f"(({q.lowest(of_service, *matchers)} and {in_time}) or ({in_probes} unless {in_time}))"

    return Account(
        objective=q.highest("cfa_service_objective_ratio", *matchers),
        attainment=q.lowest("cfa_service_attainment_ratio", *matchers),
        left=in_time_or_probes(
            "cfa_service_downtime_budget_remaining_ratio", "cfa_service_full_budget_remaining_ratio"
        ),
        burn_rate=q.highest("cfa_service_burn_rate", *matchers),
        gone_at=in_time_or_probes(
            "cfa_service_budget_gone_timestamp_seconds", "cfa_service_full_budget_gone_timestamp_seconds"
        ),
    )


def latency(*matchers: str) -> Account:
    """Return the account for latency."""
    return Account(
        objective=q.highest("cfa_service_latency_objective_ratio", *matchers),
        attainment=q.lowest("cfa_service_latency_attainment_ratio", *matchers),
        left=q.lowest("cfa_service_latency_budget_remaining_ratio", *matchers),
        burn_rate=q.highest("cfa_service_latency_burn_rate", *matchers),
        gone_at=q.lowest("cfa_service_latency_budget_gone_timestamp_seconds", *matchers),
    )


def budget_table(*matchers: str, narrow: Callable[[str], str] = str) -> p.Panel:
    """Return a table with a row for each objective. ``narrow`` may take further services out of a query."""
    accounts = {"availability": availability(*matchers), "latency": latency(*matchers)}
    # Regions may differ in a service's window, but a join needs exactly one.
    window = f"topk by (service) (1, {q.engine('cfa_service_budget_window_info', *matchers)})"

    def column(figure: Callable[[Account], str]) -> str:
        """Return a figure of both accounts, with the labels of the table's rows."""
        both = (f'label_replace({figure(account)}, "SLI", "{name}", "", "")' for name, account in accounts.items())
        return narrow(f"({' or '.join(both)}) * on (service) group_left (window) {window}")

    columns = {
        "Objective": (p.AVAILABILITY, column(lambda account: account.objective)),
        "Reached": (p.AVAILABILITY, column(lambda account: account.attainment)),
        "Budget left": (p.BUDGET, column(lambda account: q.budget_left(account.left))),
        "Burn rate": (p.BURN, column(lambda account: account.burn_rate)),
        "Budget gone": (GONE, column(lambda account: account.forecast)),
    }
    return p.value_table(
        "Error budgets", "Each objective in its window, as `fivenines budget` lists it. The burn rate is the last hour's.",
        ("service", "SLI", "window"), columns, ("Budget left", "Service"),
    )  # fmt: skip
