"""A storage node changes a table's definition in the catalogue (shell)."""

import contextlib
from collections.abc import Sequence

from cluster.contract.messages import NotLeader, WriteItem, Written
from cluster.contract.store import Table
from cluster.control import catalogue
from cluster.transport.hub import Hub, NoAnswer, Unreachable

ASK_SECONDS = 1.0


async def redefine(hub: Hub, sender: str, replicas: Sequence[str], expected: Table, changed: Table) -> bool:
    """Replace the definition ``expected`` with ``changed`` (compare-and-set), and return True on success.

    Each of the catalogue's ``replicas`` is tried once, to find the leader. After False the write may or may not have
    happened: retry with the table's next known definition.
    """
    write = WriteItem(catalogue.GROUP, catalogue.item_key(expected.name), catalogue.redefinition(expected, changed))
    nodes = list(replicas)
    for node in nodes:
        with contextlib.suppress(Unreachable, NoAnswer):
            answer = await hub.ask(sender, node, write, timeout_seconds=ASK_SECONDS)
            if not isinstance(answer, NotLeader):
                return isinstance(answer, Written)
            if answer.leader is not None and answer.leader not in nodes:
                # The leader is not among ``replicas``. Extending the list makes this loop try it too.
                nodes.append(answer.leader)
    return False
