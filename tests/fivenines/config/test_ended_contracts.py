"""A contract's last day is read like its first, and ``config check`` names those that have passed."""

import datetime as dt
from pathlib import Path

import pytest

from fivenines.commands.setup.config_findings import examine
from fivenines.config import parse
from fivenines.config.ended_contracts import ended_contracts
from tests.fivenines.config.errors import problem

BASE = """\
services: {shop: "http://127.0.0.1:9/"}
slas: {gold: {target: 99.9 %}, east: {target: 99.9 %, time_zone: Asia/Tokyo}}
"""
FROM_FILE = BASE + "customers: c.csv\n"
HEADER = "name,sla,services,since,contract_until\n"


@pytest.fixture(autouse=True)
def _in_an_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def loaded(table):
    Path("c.csv").write_text(table)
    return parse(FROM_FILE, "my.yaml")


@pytest.mark.parametrize(("since", "until"), [("", "1 Dec 2026"), ("11/15/2026", "12/1/2026"), ("2026-12-01",) * 2])
def test_the_last_day_is_read_as_all_dates_of_the_file_show(since, until):
    (customer,) = loaded(f"{HEADER}a,gold,shop,{since},{until}").cfa.customers
    assert customer.until == dt.date(2026, 12, 1)


def test_a_column_named_until_ends_no_contract():
    config = loaded("name,sla,services,until\na,gold,shop,2020-01-01")
    assert config.cfa.customers[0].until is None
    (warning,) = config.origin.warnings
    assert "ignoring 'until'" in warning
    assert "contract_until" in warning


def test_a_last_day_before_the_first_is_refused():
    Path("c.csv").write_text(f"{HEADER}a,gold,shop,2026-11-02,2026-11-01")
    written = BASE + "customers: {a: {sla: gold, services: shop, until: 1 Nov 2026, since: 2026-11-02}}"
    for text, place in ((FROM_FILE, "c.csv:2: "), (written, "my.yaml:3: ")):
        assert problem(text).startswith(place)
        assert "last day, 2026-11-01, is before its first, 2026-11-02" in problem(text)


def test_a_contract_has_ended_once_its_last_day_is_over_in_its_time_zone():
    config = loaded(f"{HEADER}a,gold,shop,,2026-12-18\nb,east,shop,,2026-12-18\nc,gold,shop,,")
    (warning,) = ended_contracts(config.origin.tree, config.cfa, dt.datetime(2026, 12, 18, 20, tzinfo=dt.UTC))
    assert "the contract has ended for b on 2026-12-18;" in warning


def test_config_check_names_a_contract_that_has_ended():
    Path("my.yaml").write_text(BASE + "customers: {a: {sla: gold, services: shop, until: 2020-01-31}}")
    findings = examine(Path("my.yaml"), ["none"], None, asks=False)
    assert not findings.problems
    assert any("has ended for a on 2020-01-31" in warning for warning in findings.warnings)
