"""The examples beside the corrections to downtime are right. Each is named after the number of its correction."""

import numpy as np
import pytest

from cfa.uptime.evidence import UptimeEvidence
from cfa.uptime.excuses import Excuse
from cfa.uptime.ledger.estimate import CLIENTS, SERVERS, SourceCounts
from cfa.uptime.ledger.interval_shares import IntervalShares
from cfa.uptime.record import FailedRequests, RecordedOutage
from cfa.uptime.timeline import Timeline
from fivenines_core.model.spans import Stretch

PERIOD = (0, 1200)


def outage(source, start, end, share=1.0, **fields):
    stretches = (Stretch(start, end, share),)
    return RecordedOutage(
        id=f"{source} {start}", service="api", started_at=start, stretches=stretches, source=source, **fields
    )


def failed(requests):
    return (FailedRequests(0, 300, requests),)


def interval(seconds, start=0):
    """One interval of the ledger, whose failures amount to so many seconds."""
    return np.array([[start], [seconds / 300]])


def counted(seconds, start=0):
    return SourceCounts(chunks=[interval(seconds, start)])


def estimated(seconds):
    return IntervalShares([PERIOD], interval(seconds))


def work(start, end):
    return [Excuse(start, end, scope={})]


def downtime(checked_time=(PERIOD,), **known):
    evidence = UptimeEvidence(service="api", checked_time=checked_time, traffic_time=[PERIOD], **known)
    return Timeline(evidence).uptime(*PERIOD, objective=0.999).downtime_seconds


@pytest.mark.parametrize(("inferred", "expected"), [(80, 60), (100, 100)])
def test_1_a_measured_downtime_replaces_a_similar_inferred_one(inferred, expected):
    assert downtime(outages=[outage("servers", 0, 60)], inferred_outages=[outage("clients", 0, inferred)]) == expected


def test_2_work_on_a_tenant_takes_it_out_of_everybodys_outage():
    of_acme = {"parts": {"acme": (Stretch(0, 100),)}, "failed_by_part": {"acme": failed(250)}}
    of_all = outage("servers", 0, 100, failed=failed(1000), **of_acme)
    assert downtime(outages=[of_all], excuses=[Excuse(0, 100, {"table": "api/acme"})]) == 75


def test_3_an_outage_counts_only_while_its_source_had_results():
    assert downtime(outages=[outage("checks", 0, 100)], checked_time=[(0, 40), (70, 1200)]) == 70


def test_4_single_failed_probes_add_nothing_to_the_failed_requests():
    probes = [outage("checks", second, second + 1) for second in range(0, 300, 10)]
    assert downtime(outages=[outage("servers", 0, 300, 0.1), *probes]) == 30


def test_5_planned_downtime_does_not_count():
    assert downtime(outages=[outage("checks", 0, 100)], excuses=work(0, 60)) == 40


def test_6_the_worst_source_counts_at_each_moment():
    of_tenant = outage("servers", 0, 100, 0.25, failed=failed(250))
    outages = [outage("checks", 0, 60), of_tenant, of_tenant, outage("clients", 0, 120, 0.25)]
    assert downtime(outages=outages) == 85


def test_7_an_estimate_adds_only_what_traffic_has_not_recorded():
    assert downtime(outages=[outage("servers", 0, 60)], estimated=estimated(90), checked_time=[]) == 60 + 30


def test_8_an_estimate_blames_planned_work_first():
    assert downtime(estimated=estimated(150), excuses=work(0, 120), checked_time=[]) == 30


def test_9_an_excluded_zone_comes_off_in_proportion():
    counts = SourceCounts(chunks=[interval(30)], flagged=interval(15))
    assert downtime(requests={SERVERS: counts}, excluded_time=[(0, 60)]) == 27


def test_10_a_lone_clients_share_comes_off():
    assert downtime(requests={CLIENTS[0]: counted(0.15 * 300)}, lone_client_time=[(0, 300)]) == 15


def test_11_an_outage_that_moved_with_the_clock_explains_its_counts():
    requests = {SERVERS: counted(60, start=900)}
    assert downtime(outages=[outage("checks", 0, 60)], requests=requests, repeated_time=[(60, 960)]) == 60


@pytest.mark.parametrize(("revised_at", "beside"), [(0, 24), (900, 0)])
def test_12_standing_errors_count_beside_an_outage_from_the_upgrade_on(revised_at, beside):
    requests = {SERVERS: SourceCounts(chunks=[interval(30), interval(200, 300), interval(30, 600)])}
    assert downtime(outages=[outage("checks", 400, 460)], requests=requests, revised_at=revised_at) == 120 + beside


def test_12_an_outages_start_before_the_upgrade_is_no_standing_error():
    pieces = [outage("servers", start, end) for start, end in ((535, 705), (705, 890), (890, 985))]
    requests = {SERVERS: SourceCounts(chunks=[interval(65, 300), interval(300, 600), interval(85, 900)])}
    assert downtime(outages=pieces, requests=requests, revised_at=900) == pytest.approx(450)


def test_13_an_outage_explains_its_retries():
    assert downtime(outages=[outage("checks", 100, 110)], requests={SERVERS: counted(150)}) == 10


def test_14_an_outage_that_has_counted_its_requests_leaves_the_others():
    requests = {SERVERS: SourceCounts.of_requests(*np.array([[0], [8400], [6240], [0]]))}
    assert downtime(outages=[outage("servers", 100, 160, failed=failed(6000))], requests=requests) == 60 + 24


def test_15_the_worse_source_counts_in_each_interval():
    assert downtime(requests={SERVERS: counted(3), CLIENTS[0]: counted(6)}) == 6


def test_16_a_far_worse_interval_adds_the_rest():
    assert downtime(outages=[outage("checks", 100, 110)], requests={SERVERS: counted(240)}) == 10 + 230


def test_17_a_late_count_is_listed_as_an_estimate():
    requests = {SERVERS: SourceCounts(chunks=[interval(300), interval(300, 300)])}
    timeline = Timeline(UptimeEvidence(service="api", traffic_time=[PERIOD], requests=requests, late_time=[(0, 600)]))
    assert [(row.kind, row.downtime_seconds) for row in timeline.rows(*PERIOD)] == [("estimated", 600)]
    assert timeline.uptime(*PERIOD, objective=0.999).uptime_estimated


def test_18_planned_work_excuses_scattered_failures_in_proportion():
    assert downtime(requests={SERVERS: counted(30)}, excuses=work(0, 60)) == 24
