"""The queries and the table of error budgets that several Grafana dashboards share (pure).

A service has an account for availability, and may have one for latency. The store and DynamoDB have no uptime, so
their budget counts probes. Across regions the worst value is used.
"""

from collections.abc import Callable
from typing import NamedTuple

from dashboards.boards import panels as p
from dashboards.boards import queries as q


class Account(NamedTuple):
    """The names of the metrics of one objective."""

    objective: str
    attainment: str
    left: str
    burn_rate: str
    gone_at: str


AVAILABILITY = Account(
    objective="cfa_service_objective_ratio",
    attainment="cfa_service_attainment_ratio",
    left="cfa_service_error_budget_remaining_ratio",
    burn_rate="cfa_service_burn_rate",
    gone_at="cfa_service_budget_gone_timestamp_seconds",
)
LATENCY = Account(
    objective="cfa_service_latency_objective_ratio",
    attainment="cfa_service_latency_attainment_ratio",
    left="cfa_service_latency_budget_remaining_ratio",
    burn_rate="cfa_service_latency_burn_rate",
    gone_at="cfa_service_latency_budget_gone_timestamp_seconds",
)
GONE = p.Scale("dateTimeFromNow", colors={0: "red", 1: "orange"}, words={0: "already", q.NONE: "not at this rate"})


def lowest(metric: str, *matchers: str) -> str:
    """Return each service's lowest value of a gauge of the alarm engine."""
    return f"min by (service) ({q.engine(metric, *matchers)})"


def highest(metric: str, *matchers: str) -> str:
    """Return each service's highest value of a gauge of the alarm engine."""
    return f"max by (service) ({q.engine(metric, *matchers)})"


def remaining_budget(*matchers: str) -> str:
    """Return the share of each service's budget for availability that is left. It is negative if overspent."""
    return _in_time_or_probes(AVAILABILITY.left, "cfa_service_full_budget_remaining_ratio", *matchers)


def budget_gone(*matchers: str) -> str:
    """Return when each service's budget for availability is spent, as a value of ``GONE``."""
    gone_at = _in_time_or_probes(AVAILABILITY.gone_at, "cfa_service_full_budget_gone_timestamp_seconds", *matchers)
    return _forecast(gone_at, remaining_budget(*matchers), highest(AVAILABILITY.burn_rate, *matchers))


def _in_time_or_probes(of_service: str, of_store: str, *matchers: str) -> str:
    """Take the first metric for a service that is measured in time, even if it is unknown, and else the second."""
    in_time = lowest("cfa_service_uptime_verdict", *matchers)
    return f"(({lowest(of_service, *matchers)} and {in_time}) or ({lowest(of_store, *matchers)} unless {in_time}))"


def _forecast(gone_at: str, left: str, burn_rate: str) -> str:
    """Return a value of ``GONE``. A budget is said to last only while its burn rate is known."""
    lasts = q.if_observed(f"(0 * {left} + {q.NONE} and {burn_rate})", on="service")
    return f"({left} <= bool 0) - 1 == 0 or 1000 * {gone_at} or {lasts}"


def budget_table(*matchers: str, narrow: Callable[[str], str] = str) -> p.Panel:
    """Return a table with a row for each objective. ``narrow`` may take further services out of a query."""
    window = f"max by (service, window) ({q.engine('cfa_service_budget_window_info', *matchers)})"

    def column(figure: Callable[[Account], str]) -> str:
        """Return a figure of both accounts, with the labels of the table's rows."""
        both = " or ".join(
            f'label_replace({figure(account)}, "SLI", "{name}", "", "")'
            for name, account in (("availability", AVAILABILITY), ("latency", LATENCY))
        )
        # Regions may differ in a service's window, but a join needs one.
        return narrow(f"({both}) * on (service) group_left (window) topk by (service) (1, {window})")

    def left(account: Account) -> str:
        return lowest(account.left, *matchers)

    def burn_rate(account: Account) -> str:
        return highest(account.burn_rate, *matchers)

    columns = {
        "Objective": (p.AVAILABILITY, column(lambda account: highest(account.objective, *matchers))),
        "Attained": (p.AVAILABILITY, column(lambda account: lowest(account.attainment, *matchers))),
        "Budget left": (p.BUDGET, column(lambda account: q.budget_left(left(account)))),
        "Burn rate": (p.BURN, column(burn_rate)),
        "Budget gone": (
            GONE,
            column(lambda account: _forecast(lowest(account.gone_at, *matchers), left(account), burn_rate(account))),
        ),
    }
    return p.value_table(
        "Error budgets", "Each objective in its own window, as `fivenines budget` lists it. The burn rate is the last hour's.",
        ("service", "SLI", "window"), columns, ("Budget left", "Service"),
    )  # fmt: skip
