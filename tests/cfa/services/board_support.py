"""Building a service board and reading its rows."""

from typing import Any

import msgspec
from msgspec import structs

from cfa.engine.evaluator import Evaluator
from cfa.services.board import ServiceBoard, build_board
from cfa.services.catalogue import ServiceCatalogue
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.series import FeedEntry, Reading
from tests.cfa.service_world import series
from tests.cfa.world import START


def board_of(evaluator: Evaluator, later: float = 0.0) -> ServiceBoard:
    return build_board(
        evaluator, ServiceCatalogue(evaluator.config.services), evaluator.incidents(), evaluator.at + later
    )


def rows(evaluator: Evaluator, later: float = 0.0) -> dict[str, dict[str, Any]]:
    board = board_of(evaluator, later)
    return {board.names[number]: msgspec.to_builtins(board.row(number)) for number in board.order}


def count(evaluator: Evaluator, second: int, table: str, good: int, bad: int = 0, **changes: Any) -> None:
    one, at = structs.replace(series("az1-canary-1", table, table, "az1"), **changes), START + second
    readings = (Reading(series=one, at=int(at), counts={Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad}),)
    evaluator.step(FeedEntry(cursor=1, received_at=at, host=one.host, zone="az1", source=one.source, readings=readings))
