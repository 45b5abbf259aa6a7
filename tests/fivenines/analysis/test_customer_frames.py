"""The frames agree with the list of customers, and judge a finished month by the terms of its time."""

import pytest

from fivenines.analysis import Dataset
from fivenines.clients.records import Records
from tests.cfa.customers.closed_month import RECORDED_SECONDS, closed_month


@pytest.mark.slow
async def test_a_finished_month_has_its_exclusions_and_its_own_objective(tmp_path):
    async with closed_month(tmp_path) as site:
        await site.exclude(site.shared, "api/birch")
        site.settings["services"]["api"]["objective"] = 99.0
        await site.restart()
        listed = await site.rows()
    data = Dataset(Records.of(site.config), site.now)

    lines = data.customers(site.month.name).set_index("service")
    assert lines.loc["api/acme", "credit_percent"] == 10
    assert lines.loc["api/birch", "excluded_downtime_seconds"] == pytest.approx(600, abs=1)
    assert lines.loc["api/birch", "downtime_seconds"] == listed["birch"]["lines"][0]["downtime_seconds"]
    assert lines.loc["api/birch", "requests"] == listed["birch"]["lines"][0]["requests"]
    proof = data.proof("birch", site.month.name)
    assert proof["downtime_seconds"].sum() == pytest.approx(lines.loc["api/birch", "downtime_seconds"], abs=0.001)
    assert proof["excused_requests"].sum() == 6000
    with pytest.raises(ValueError, match="no customer 'zebra' has a contract"):
        data.proof("zebra")
    for method in (data.uptime, data.parts):
        months = method(start=site.month.start, every="month").query("service == 'api'")
        assert months["objective"].unique().tolist() == pytest.approx([0.9999, 0.99])
        assert months["excluded_downtime_seconds"].sum() > 0


@pytest.mark.slow
async def test_recorded_downtime_is_a_row_and_a_label_in_the_proof(tmp_path):
    async with closed_month(tmp_path) as site:
        await site.record_downtime("api")
    data = Dataset(Records.of(site.config), site.now)

    (row,) = data.downtime(site.month.name).query("kind == 'recorded'").itertuples()
    assert (row.summary, row.public_reason) == ("recorded by marker-person: marker-reason", "")
    proof = data.proof("birch", site.month.name).query("recorded == 'Recorded downtime'")
    assert proof["downtime_seconds"].sum() == row.downtime_seconds == RECORDED_SECONDS
    last_columns = data.customers(site.month.name).columns[-3:].tolist()
    assert last_columns == ["gap_seconds", "uncounted_run_seconds", "has_open_run"]
