"""A failing service whose results stop stays failing, and the reader sees that nobody probes it."""

import msgspec
import pytest
from rich.console import Console

from dashboards.console.overview import condition
from fivenines.commands.display.overview import render_service_detail
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_services import Service, ServiceDetail
from tests.cfa.services.board_support import count, rows
from tests.cfa.services.check_runs import run, service


@pytest.mark.parametrize("others_report", [True, False])
def test_a_failing_service_without_results_says_that_nobody_probes_it(others_report) -> None:
    evaluator = run(12, {"shop": range(2, 99)}, service("shop", 3.0))
    assert [rows(evaluator)["shop"][key] for key in ("state", "is_unprobed")] == ["failing", False]
    if others_report:
        for second in range(12, 80, 4):
            count(evaluator, second, "other", 1)
    row = rows(evaluator, 0 if others_report else 70)["shop"]
    assert (row["state"], row["is_unprobed"], len(row["incidents"])) == ("failing", True, 1)
    assert "nobody probes it now" in condition(msgspec.convert(row, Service), evaluator.at, "UTC")
    terminal = Console(width=80, record=True)
    terminal.print(render_service_detail(read(row | {"at": evaluator.at, "job_only": True}, ServiceDetail)))
    assert "Nobody probes shop now" in terminal.export_text()

    count(evaluator, 80, "shop", 0, 1)
    assert [rows(evaluator)["shop"][key] for key in ("state", "is_unprobed")] == ["failing", False]
