"""``fivenines tables`` shows the alarm engine's tables, or explains why there are none."""

import json
import threading
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from typer.testing import CliRunner

from fivenines.cli import app

WINDOW = {"good": 9, "bad": 1, "excluded": 0, "availability": 0.9, "burn_rate": 1000.0, "budget_remaining": -999.0, "verdict": "breach"}  # fmt: skip
LONG = {**WINDOW, "good": 2_999_999, "availability": 2_999_999 / 3_000_000, "budget_remaining": 0.99, "verdict": "ok"}
IDLE = {**dict.fromkeys(WINDOW), "good": 0, "bad": 0, "excluded": 0, "verdict": "unobserved"}
SIDES = {
    side: dict.fromkeys(("5m", "30m", "1h", "6h", "1d", "7d", "30d"), window)
    for side, window in (("read", IDLE), ("write", WINDOW))
}
SIDES["write"] = {**SIDES["write"], "30d": LONG}
SEEN = {"read": None, "write": 18_000}
RESPONSES = {
    "at": 1,
    "order": "burned",
    "tables": [{"table": "orders", "vantage": "customer", "sides": SIDES, "outage_seen_after_seconds": SEEN}],
}


@pytest.fixture
def engine_url() -> Iterator[str]:
    """Answers ``/v1/tables`` alone."""

    class Answer(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            is_known = self.path.startswith("/v1/tables?order=burned")
            self.send_response(200 if is_known else 404)
            self.end_headers()
            self.wfile.write(json.dumps(RESPONSES if is_known else {"error": "no counters of a table x"}).encode())

        def log_message(self, *_: object) -> None:
            pass

    server = HTTPServer(("127.0.0.1", 0), Answer)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_port}"
    server.shutdown()
    server.server_close()


def test_tables_are_listed_by_burned_budget(engine_url: str) -> None:
    """A line for each side; idle ones are unobserved, not fine."""
    result = CliRunner().invoke(app, ["tables", "--cfa", engine_url], env={"COLUMNS": "200"})
    assert result.exit_code == 0, result.output
    assert "orders" in result.output
    assert "unobserved" in result.output
    assert "breach" in result.output
    assert "5 h" in result.output, "asked seldom: an outage lasts long before it is seen"
    assert "99.9999 %" in result.output, "one failure of three million is no 100 %"
    as_json = CliRunner().invoke(app, ["tables", "--cfa", engine_url, "--json"])
    assert json.loads(as_json.output) == RESPONSES


def test_a_table_without_counts_is_an_error(engine_url: str) -> None:
    """Exit status 2, with the reason."""
    result = CliRunner().invoke(app, ["tables", "x", "--cfa", engine_url])
    assert result.exit_code == 2
    assert "no counters of a table x" in result.output
