"""Arrange a board's services by their groups, and sum up each group's state (pure).

Services are given by their numbers on the board, worst first.
"""

from collections.abc import Sequence
from itertools import chain

from cfa.services.board import ServiceBoard
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.api_services import TROUBLED_STATES, ServiceGroup


def group_summaries(board: ServiceBoard, numbers: Sequence[int], inventory: Inventory) -> list[ServiceGroup]:
    """Return the groups that these services are in, in the order of the file."""
    return [
        ServiceGroup(title=title, state=board.state_of(members[0]), counts=board.count_by_state(members))
        for title, members in _by_group(board, numbers, inventory).items()
        if title and members
    ]


def in_group_order(board: ServiceBoard, numbers: Sequence[int], inventory: Inventory) -> list[int]:
    """Return the services in trouble first, whatever their group, and then the others group by group."""
    troubled = [number for number in numbers if board.state_of(number) in TROUBLED_STATES]
    others = numbers[len(troubled) :]
    return [*troubled, *chain.from_iterable(_by_group(board, others, inventory).values())]


def _by_group(board: ServiceBoard, numbers: Sequence[int], inventory: Inventory) -> dict[str, list[int]]:
    """Return the services by the title of their group, in the order of the file. Those without one are last, under ""."""
    members: dict[str, list[int]] = {title: [] for title in (*inventory.groups(), "")}
    for number in numbers:
        members[inventory.group_of(board.names[number])].append(number)
    return members
