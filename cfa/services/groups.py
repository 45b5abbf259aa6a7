"""Arrange a board's services by their groups, and sum up each group's state (pure)."""

from collections.abc import Sequence
from itertools import chain, takewhile

from cfa.services.board import ServiceBoard
from fivenines_core.model.inventory import Inventory
from fivenines_core.wire.api_services import TROUBLED_STATES, ServiceGroup


class GroupIndex:
    """The groups' ``titles`` in the order of the file, and each member's title. It is made once for all requests."""

    def __init__(self, inventory: Inventory) -> None:
        groups = inventory.groups()
        self.titles = list(groups)
        self.title_of = {name: title for title, members in groups.items() for name in members}


class GroupedServices:
    """Some of a board's services, divided by group. Lists of ``numbers`` must be in the board's order, worst first."""

    def __init__(self, board: ServiceBoard, numbers: Sequence[int], index: GroupIndex) -> None:
        self._board = board
        self._members: dict[str, list[int]] = {title: [] for title in (*index.titles, "")}
        """By the group's title, in the order of the file. The services without a group are last, under ""."""
        for number in numbers:
            self._members[index.title_of.get(board.names[number], "")].append(number)

    def summaries(self) -> list[ServiceGroup]:
        """Return the groups that have any of the services."""
        return [
            ServiceGroup(
                title=title, state=self._board.state_of(members[0]), counts=self._board.count_by_state(members)
            )
            for title, members in self._members.items()
            if title and members
        ]

    def in_order(self, numbers: Sequence[int]) -> list[int]:
        """Return those of the services that are in trouble, whatever their group, and then the rest group by group."""
        troubled = list(takewhile(lambda number: self._board.state_of(number) in TROUBLED_STATES, numbers))
        rest = set(numbers[len(troubled) :])
        return troubled + [number for number in chain.from_iterable(self._members.values()) if number in rest]
