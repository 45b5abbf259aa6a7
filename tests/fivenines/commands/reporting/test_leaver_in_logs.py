"""``fivenines report --log`` ends a customer's statement with their contract."""

import json
from pathlib import Path

import pytest

from tests.fivenines.commands.reporting.logged_april import DAY, minutes, quiet, run

CUSTOMERS = """
services:
  api: {clients: {log: /var/log/api.log, part: host}}
customers:
  acme: {sla: gold, services: [api/acme], until: 2024-04-10}
  gone: {sla: gold, services: [api], until: 2024-03-31}
"""


@pytest.mark.slow
def test_a_statement_has_neither_the_outages_nor_the_silences_of_later_days(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    lines = (
        quiet(range(-2, 13)) + minutes(3 * DAY, 2, failed=1) + minutes(11 * DAY, 10, failed=1) + quiet(range(25, 33))
    )
    run(lines, "--part host --month 2024-04 --format json", more=CUSTOMERS)
    (path,) = Path("reports/statements-log").glob("*.json")
    document = json.loads(path.read_text())
    (line,) = document["uptime"]
    assert (line["downtime_seconds"], line["requests"], document["missing"]) == (120, 10 + 2 * 20, [])
