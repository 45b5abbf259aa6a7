"""Name the contracts that have ended, since a wrong ``until`` would stop a customer's reports unnoticed (pure)."""

import datetime as dt
from collections.abc import Iterator
from zoneinfo import ZoneInfo

from cfa.config import CfaConfig
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.yaml_node import Node
from fivenines_core.model.formatting import join_names


def ended_contracts(tree: Node, cfa: CfaConfig, now: dt.datetime) -> Iterator[str]:
    """Yield one warning for all customers whose last day is over."""
    ended = []
    for customer in cfa.customers:
        today = now.astimezone(ZoneInfo(customer.sla.time_zone or cfa.report_zone)).date()
        if customer.until and customer.until < today:
            ended.append(f"{customer.name} on {customer.until}")
    if ended:
        path, node, _ = locate(("customers",), tree)
        remedy = "you may remove a customer once their last report is sent"
        yield node.message(path, f"the contract has ended for {join_names(ended)}; {remedy}")
