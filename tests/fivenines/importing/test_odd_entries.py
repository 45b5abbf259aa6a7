"""One odd entry is reported, and does not stop the import of the others, whatever the source."""

import json
import sqlite3
from contextlib import closing

import pytest

from tests.fivenines.importing.importer import imported, reasons, run, services

URL = "https://shop.example/"
MONITOR = {"id": 1, "name": "shop", "type": "http", "url": URL}
ODD_MONITOR = MONITOR | {"id": 2, "name": "odd", "url": "https://odd.example/"}
ENDPOINT = {"name": "shop", "url": URL, "conditions": ["[STATUS] == 200"]}
JOB = {
    "job_name": "blackbox",
    "metrics_path": "/probe",
    "relabel_configs": [{"source_labels": ["__address__"], "target_label": "__param_target"}],
}
SCRAPE = {"path": "/probe", "params": {"target": [URL]}}


@pytest.mark.slow
@pytest.mark.parametrize(
    "source",
    [
        {"monitorList": [None, {}, MONITOR], "notificationList": [None, {"id": 1}]},
        {"monitorList": [ODD_MONITOR | {"headers": "[" * 100_000}, MONITOR]},
        {"monitorList": [ODD_MONITOR | {"timeout": 1e308}, MONITOR]},
        {"monitorList": [ODD_MONITOR | {"authMethod": "bearer", "bearer_token": "a\nb"}, MONITOR]},
        {"monitorList": [ODD_MONITOR | {"authMethod": "mtls", "tlsCert": "a", "tlsKey": "b"}, MONITOR]},
        {"monitorList": [MONITOR | {"notificationIDList": [1]}]},
        {"endpoints": [ENDPOINT | {"alerts": ["slack"]}]},
        {"sites": [["odd"], {"name": "shop", "url": URL}]},
        {"scrape_configs": [JOB | {"static_configs": ["odd", {"targets": [["odd"], URL]}]}]},
        {"kind": "Probe", "spec": {"targets": {"staticConfig": {"static": [["odd"], URL]}}}},
        {"kind": "PodMonitor", "spec": {"podMetricsEndpoints": [SCRAPE | {"interval": "odd"}, SCRAPE]}},
        {"serviceMonitor": {"targets": ["odd", {"url": URL}]}},
    ],
)
def test_the_entry_after_an_odd_one_is_imported(source):
    report = imported({"source": json.dumps(source) if "monitorList" in source else source})
    assert report["checks"][0]["reasons"]
    assert URL in report["yaml"]


def test_a_bad_byte_in_a_database_hides_no_monitor():
    with closing(sqlite3.connect("kuma.db")) as database:
        database.executescript("""
            CREATE TABLE monitor (id, name, type, url, maxretries, description);
            INSERT INTO monitor VALUES (1, 'shop', 'http', 'https://shop.example/', 0, CAST(x'ff' AS TEXT));
        """)
    assert imported({}, "kuma.db")["added"] == ["shop"]


def test_two_jobs_with_one_token_leave_a_file_that_works(monkeypatch):
    jobs = [{"id": name, "name": name, "type": "push", "pushToken": "t" * 32} for name in ("a", "b")]
    assert imported({"source": json.dumps({"monitorList": [*jobs, MONITOR]})})["variables"] == ["PING_TOKEN_B"]
    monkeypatch.setenv("PING_TOKEN_B", "u" * 32)
    assert run("config", "check").exit_code == 0


@pytest.mark.parametrize(
    ("source", "reason"),
    [
        ({"sites": [{"name": "shop", "url": URL, "headers": ["$AUTH_HEADER", "A: 1"]}]}, "AUTH_HEADER"),
        ({"sites": [{"name": "shop", "url": URL, "headers": ["A: 1", "a: 2"]}]}, "only the first"),
        ({"sites": [{"name": "shop", "url": URL, "headers": ["A: 1", "Accept:"]}]}, "without a value"),
        ({"endpoints": [ENDPOINT | {"headers": {"$NAME": "x", "A": "1"}}]}, "$NAME"),
    ],
)
def test_a_header_that_cannot_be_sent_is_reported(source, reason):
    (check,) = imported({"source": source})["checks"]
    assert reason in reasons(check)
    assert services()["shop"]["headers"] == {"A": "1"}
