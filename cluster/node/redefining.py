"""A storage node changes a table's definition in the catalogue (shell)."""

import contextlib
from collections.abc import Sequence

from cluster.contract.messages import NotLeader, WriteItem, Written
from cluster.contract.store import Table
from cluster.control import catalogue
from cluster.transport.hub import Hub, NoAnswer, Unreachable

ASK_SECONDS = 1.0


async def redefine(hub: Hub, sender: str, replicas: Sequence[str], expected: Table, changed: Table) -> bool:
    """Ask the catalogue's ``replicas`` once. False: not done, or unknown; try again with the table that the routes bring."""
    write = WriteItem(catalogue.GROUP, catalogue.item_key(expected.name), catalogue.redefinition(expected, changed))
    nodes = list(replicas)
    for node in nodes:
        with contextlib.suppress(Unreachable, NoAnswer):
            answer = await hub.ask(sender, node, write, timeout_seconds=ASK_SECONDS)
            if not isinstance(answer, NotLeader):
                return isinstance(answer, Written)
            if answer.leader is not None and answer.leader not in nodes:
                nodes.append(answer.leader)
    return False
