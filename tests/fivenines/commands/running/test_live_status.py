"""The live table."""

import io
from typing import Any

import pytest
from rich.console import Console

from dashboards.console.wording import percent
from fivenines.commands.display.views import render_status
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_reading import read
from fivenines_core.wire.api_status import Status


@pytest.mark.parametrize(
    ("ratio", "shown"),
    [
        (None, "–"),
        (1.0, "100 %"),
        (0.999999, "99.9999 %"),
        (0.99999999, "99.9999 %"),
        (0.9999, "99.9900 %"),
        (0.0, "0 %"),
    ],
)
def test_a_ratio_is_never_rounded_up(ratio: float | None, shown: str) -> None:
    """What is not 100 % never reads 100 %, and nothing measured is a dash."""
    assert percent(ratio) == shown


def status(**changes: Any) -> dict[str, Any]:
    """A status with one cell."""
    cell = {"zone": "az1", "endpoint": "standard", "operation": "write", "connection": "fresh", "verdict": "ok", "availability": 1.0,
            "good": 60, "latency_ms_p50": 4.2}  # fmt: skip
    window = {"good": 10, "bad": 0, "availability": 1.0, "verdict": "ok", "budget_remaining": 0.97}
    return {
        "at": 0.0, "region": "local", "objective": 0.9999, "ready": True, "cells_answered": 72, "cells_expected": 72, "matrix": [cell],
        "availability": [{"scope": {"region": "local"}, "side": "read", "windows": {"5m": window, "30d": window}}],
        "recused": [], "targets": [], "incidents_open": 0,
    } | changes  # fmt: skip


def text_of(body: dict[str, Any], incidents: list[dict[str, Any]], width: int = 200) -> str:
    """What a terminal would show."""
    console = Console(file=io.StringIO(), width=width)
    console.print(render_status(read(body, Status), read(incidents, list[Incident])))
    output = console.file
    assert isinstance(output, io.StringIO)
    return output.getvalue()


def test_a_healthy_region_says_so_and_unprobed_cells_are_not_green() -> None:
    """The banner uses the console's words, and the unprobed pooled half shows a dash."""
    shown = text_of(status(), [])
    assert "✓ All healthy\nNo failures in the last minute" in shown
    assert "●4  ·–" in shown
    assert "97.0 %" not in shown  # the budget earned so far would contradict the one on every other screen


def test_every_probed_operation_has_a_row_and_no_other_does() -> None:
    """This includes rare operations, and kinds that the table does not know."""
    cell = status()["matrix"][0]
    shown = text_of(status(matrix=[cell | {"operation": name} for name in ("control", "batch", "scan")]), [])
    assert shown.index("batch") < shown.index("control") < shown.index("scan")
    assert "strong read" not in shown
    assert "Checks" not in shown


def test_checks_have_a_table_of_their_own() -> None:
    """A row each with a column for every zone, beside the store's cells or without any."""
    store = status()["matrix"][0]
    checks = [store | {"operation": "check", "endpoint": "shop-health", "zone": zone} for zone in ("az1", "az2")]
    both = text_of(status(matrix=[store, *checks]), [], width=80)
    assert "standard" in both
    for shown in (both, text_of(status(matrix=checks), [], width=80)):
        (line,) = (line for line in shown.splitlines() if "shop-health" in line)
        assert line.split() == ["shop-health", "●4", "●4"]
    assert "operation" not in text_of(status(matrix=checks), [])


def test_a_starting_stack_and_a_paging_one_say_so() -> None:
    """Nothing is called healthy before every cell has responded, and a page is shown first."""
    assert "Measuring… 40 of 72 cells" in text_of(status(ready=False, cells_answered=40), [])
    incident = {"id": "i-1", "severity": "page", "title": "az1 fails reads and writes", "opened_at": 0.0, "scope": {"zone": "az1"}, "operations": ["read"],
                "side": "both", "state": "open"}  # fmt: skip
    shown = text_of(status(), [incident])
    assert "✕ 1 incident\naz1 fails reads and writes" in shown
    assert "az1 fails reads and writes" in shown


def test_an_incident_that_is_just_over_is_named_and_not_listed_as_open() -> None:
    """The matrix still shows its failures; the terminal says what the console says."""
    cell = status()["matrix"][0] | {"bad": 3, "verdict": "breach"}
    over = {"id": "i-1", "severity": "page", "title": "az1 fails", "opened_at": 0.0, "scope": {"zone": "az1"}, "state": "closed", "closed_at": 80.0}  # fmt: skip
    shown = text_of(status(at=90.0, matrix=[cell]), [over])
    assert "✓ An incident was just resolved\naz1 fails;" in shown
    assert "i-1" not in shown


def test_untrusted_hosts_and_silent_servers_are_named_below_the_tables() -> None:
    shown = text_of(
        status(
            recused=[{"host": "az1-canary-1", "reasons": ["host_lag"]}],
            targets=[{"target": "az1-node-1", "up": False}],
        ),
        [],
    )
    assert "az1-canary-1 (host_lag)" in shown
    assert "servers that do not report: az1-node-1" in shown


def test_eighty_columns_are_enough() -> None:
    """Every row is one line in a terminal of 80 columns, also with all windows, three endpoints and a bad minute."""
    cell = status()["matrix"][0]
    window = status()["availability"][0]["windows"]["5m"] | {"availability": 0.99987}
    matrix = [
        cell | {"zone": f"az{zone}", "endpoint": endpoint, "connection": connection, "availability": 0.987}
        for zone in (1, 2, 3)
        for endpoint in ("standard", "accounts", "dual-stack")
        for connection in ("fresh", "pooled")
    ]
    windows = dict.fromkeys(("5m", "30m", "1h", "6h", "1d", "7d", "30d"), window)
    rows = [
        {"scope": scope, "side": side, "windows": windows}
        for scope in ({"region": "local"}, {"zone": "az1"})
        for side in ("read", "write")
    ]
    shown = text_of(status(matrix=matrix, availability=rows), [], width=80)
    assert shown.count("99.9870") == 28
    assert shown.count("98.70 %") == 18
    assert all(line.count("99.9870") == 7 for line in shown.splitlines() if "99.9870" in line)
    assert all(line.count("98.70 %") == 6 for line in shown.splitlines() if "98.70 %" in line)
