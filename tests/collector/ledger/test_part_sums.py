"""Counts by part stay exact on their way to the ledger and to Prometheus."""

import contextlib

from collector.ingest.submission import ScrapeSubmission, build_feed_entry
from collector.ledger import journal, pending
from collector.ledger.ledger import Ledger
from collector.ledger.running_totals import ExportTotals, cell_samples
from fivenines_core.model.renames import Renames
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.interval import interval_of
from fivenines_core.wire.series import PartReadings, Series
from tests.collector.ledger.ledger_samples import START, kill, no_writes, query

FIRST = interval_of(START)
BY_PART = "SELECT start, [table], n0, n1, n7 FROM running JOIN series ON series.id = series ORDER BY 1, 2"


def scrape(at, tenants=("acme", "elm"), version=None):
    """Return a scrape in which each tenant has five fast successes, and the last also a failure."""
    where = {"host": "web", "zone": "az1", "resource": "api", "software_version": version}
    parts = PartReadings(
        series=Series(source=Source.SERVER, operation=OperationClass.CHECK, **where),
        at=at,
        counts={Outcome.SUCCESS: dict.fromkeys(tenants, 5), Outcome.SERVER_FAULT: {tenants[-1]: 1}},
        latency=dict.fromkeys(tenants, (5,) + (0,) * 12),
    )
    return ScrapeSubmission(zone="az1", by_part=(parts,))


def test_counts_survive_a_kill_and_a_full_disk_each_in_its_interval(tmp_path):
    ledger = Ledger(tmp_path)
    for second, version in ((298, "1"), (300, "1"), (299, "2")):
        ledger.apply([scrape(FIRST + second, version=version)], at=FIRST + 301, relaxed=True)
    kill(ledger)
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        ledger.apply([scrape(FIRST + 302)], at=FIRST + 302, relaxed=True)
        with no_writes():
            ledger.apply([scrape(FIRST + 400)], at=FIRST + 400, relaxed=True)
        assert ledger.problem
        ledger.recover()
    assert query(tmp_path, BY_PART) == [
        (FIRST, "api/acme", 10, 0, 10),
        (FIRST, "api/elm", 10, 2, 10),
        (FIRST + 300, "api/acme", 15, 0, 15),
        (FIRST + 300, "api/elm", 15, 3, 15),
    ]


def test_parts_of_earlier_intervals_count_towards_the_limit_on_memory(tmp_path, monkeypatch):
    monkeypatch.setattr(pending, "ROWS_MAX", 10)
    with contextlib.closing(Ledger(tmp_path)) as ledger, no_writes():
        for at in range(FIRST, FIRST + 20 * 300, 300):
            ledger.apply([scrape(at)], at=at, relaxed=True)
        held = ledger._pending
    vectors = [vector for rows in held.counts().values() for vector in rows.values()]
    assert len(vectors) <= 10 + 2  # the latest interval is always kept
    assert sum(sum(vector[:7]) for vector in vectors) + held.unobserved.total() == 20 * 11


def test_a_counted_failure_reaches_the_disk_without_a_commit(tmp_path, monkeypatch):
    with contextlib.closing(Ledger(tmp_path)) as ledger:
        commits = ledger.commits
        syncs = []
        monkeypatch.setattr(journal, "sync_data", syncs.append)
        ledger.apply([scrape(FIRST)], at=FIRST, relaxed=True)
        assert (len(syncs), ledger.commits) == (1, commits)


def test_prometheus_gets_the_same_200_parts_each_time_and_the_rest_as_other():
    totals = ExportTotals()
    for first in (500, 0):
        totals = ExportTotals(cells=totals.cells)  # as remote write has them after a restart
        totals.add_parts(scrape(FIRST, [f"t{number:03}" for number in range(first, 1000)]).by_part)
        totals.settle_parts()
    samples = [(dict(labels), value) for cell in totals.cells.items() for _, labels, value in cell_samples(*cell)]
    successes = {labels["table"]: value for labels, value in samples if labels.get("outcome") == "success"}
    assert successes == {f"api/t{number}": 10 for number in range(500, 700)} | {"api/other": 5500}
    assert {labels["table"]: value for labels, value in samples if labels.get("le") == "+Inf"} == successes


def test_published_parts_are_exported_beyond_both_limits_and_take_no_room_from_others():
    tenants = ["acme", *(f"t{number:03}" for number in range(200)), "zeta"]
    totals = ExportTotals(cells_max=200)
    totals.set_published_parts(["api/acme", "api/zeta"])
    for seen in (["acme"], tenants[:-1], tenants):
        totals.add_parts(scrape(FIRST, seen).by_part)
        totals.settle_parts()
    tables = {dict(labels)["table"] for cell in totals.cells.items() for _, labels, _ in cell_samples(*cell)}
    assert tables == {f"api/{tenant}" for tenant in tenants}


def test_counts_from_before_a_rename_belong_to_the_new_name():
    entry = Renames({"api": "shop"}).entry(build_feed_entry(scrape(FIRST), cursor=1, received_at=FIRST))
    assert [reading.series.resource for reading in entry.expanded().readings] == ["shop/acme", "shop/elm"]
