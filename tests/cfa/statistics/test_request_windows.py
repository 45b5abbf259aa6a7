"""A service's real requests are counted as a whole, and need no detector for tables."""

import msgspec
import pytest

from cfa.config import CfaConfig
from cfa.engine.evaluator import Evaluator
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.detail import service_detail
from fivenines_core.model.inventory import Inventory, MonitoredService
from fivenines_core.wire.categories import Level, OperationClass, Outcome, Source
from fivenines_core.wire.series import FeedEntry, Reading, Series
from tests.cfa.world import START

API = MonitoredService(name="api", objective=0.999, part_labels={"servers": "tenant", "clients": ""})
CONFIG = CfaConfig.model_validate({"inventory": Inventory({"api": API})})


def count(evaluator, second, resource, good, bad=0, *, source=Source.SERVER, level=Level.ATTEMPT):
    reporter = {"source": source, "host": "host", "zone": ""}
    series = Series(**reporter, operation=OperationClass.CHECK, resource=resource, level=level)
    counts = {Outcome.SUCCESS: good, Outcome.SERVER_FAULT: bad}
    at = int(START) + second
    evaluator.step(
        FeedEntry(**reporter, cursor=1, received_at=at, readings=(Reading(series=series, at=at, counts=counts),))
    )


def detail_of(evaluator, later=0, limit=None):
    catalogue = ServiceCatalogue(["api"])
    board = build_board(evaluator, catalogue, [], evaluator.at + later)
    return service_detail(evaluator, catalogue, board, catalogue.numbers["api"], limit)


def good_and_bad(windows):
    return {name: (window.good, window.bad) for name, window in windows.items()}


@pytest.fixture
def evaluator():
    evaluator = Evaluator(CONFIG)
    count(evaluator, 0, "api/acme", 100, 1)
    count(evaluator, 600, "api/birch", 50, 2)
    count(evaluator, 620, "api/", 10, source=Source.CUSTOMER)
    return Evaluator.restore(CONFIG, evaluator.snapshot())


def test_the_tenants_add_up_to_their_service_and_the_sources_stay_apart(evaluator):
    detail = detail_of(evaluator)
    assert good_and_bad(detail.windows) == {"5m": (50, 2), "1h": (150, 3), "1d": (150, 3), "30d": (150, 3)}
    assert good_and_bad(detail.traffic) == {"servers": (150, 3), "clients": (10, 0)}
    assert "counters" not in msgspec.msgpack.decode(evaluator.snapshot())


def test_a_tenant_has_a_line_for_up_to_a_day_and_an_undivided_source_for_30_days(evaluator):
    lines = {part.scope.resource: good_and_bad(part.windows) for part in detail_of(evaluator).parts}
    assert lines == {
        "api/": {"5m": (10, 0), "1h": (10, 0), "1d": (10, 0), "30d": (10, 0)},
        "api/acme": {"5m": (0, 0), "1h": (100, 1), "1d": (100, 1)},
        "api/birch": {"5m": (50, 2), "1h": (50, 2), "1d": (50, 2)},
    }


def test_a_limit_keeps_the_tenant_that_failed_last(evaluator):
    detail = detail_of(evaluator, limit=1)
    assert ([part.scope.resource for part in detail.parts], detail.parts_omitted) == (["api/birch"], 2)


def test_the_windows_move_on_without_further_requests(evaluator):
    assert good_and_bad(detail_of(evaluator, later=400).windows)["5m"] == (0, 0)


def test_whole_calls_count_only_until_their_client_counts_attempts():
    evaluator = Evaluator(CONFIG)
    for second, level in enumerate([Level.CALL, Level.ATTEMPT, Level.CALL]):
        count(evaluator, second, "api/", 10**second, source=Source.CUSTOMER, level=level)
        evaluator = Evaluator.restore(CONFIG, evaluator.snapshot())
    assert detail_of(evaluator).traffic["clients"].good == 11


def test_billions_of_requests_in_an_hour_leave_the_window_again():
    evaluator = Evaluator(CONFIG)
    count(evaluator, 0, "api/acme", 3 * 10**9)
    assert good_and_bad(detail_of(evaluator, later=8 * 86_400).windows)["30d"] == (3 * 10**9, 0)
    assert not evaluator.requests.windows.counts_over(7 * 86_400).any()
