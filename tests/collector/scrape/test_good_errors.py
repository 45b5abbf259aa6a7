"""Settings that count a 5xx response as good are a trouble until they are corrected."""

import pytest

from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.internal_problems import InternalProblemKind
from tests.collector.scrape.pod_cluster import Pod, old_pods, settings

ONLY_500 = 'code="500"'


def reports():
    return [
        trouble for trouble in INTERNAL_PROBLEMS.reports() if trouble.kind is InternalProblemKind.FAILURES_COUNT_AS_GOOD
    ]


@pytest.fixture
def trouble(cluster):
    """The trouble after the last two of three pods have responded with 503."""
    pods = old_pods(3)
    cluster.add_each(pods)
    cluster.start_collector(settings(bad=ONLY_500))
    cluster.serve(pods)
    assert reports() == []
    for pod in pods[1:]:
        pod.counts[503] += 1
    cluster.wait(12)
    (reported,) = reports()
    assert not reported.is_over
    return reported


def test_it_is_reported_once_for_all_pods(cluster, trouble, caplog):
    cluster.wait(40)
    assert reports() == [trouble]
    assert "api" in trouble.component
    assert trouble.detail == "bad does not select the status 503"
    logged = [*caplog.get_records("setup"), *caplog.records]
    assert [record.name for record in logged].count("fivenines.troubles") == 1


def test_it_survives_a_restart_of_the_servers(cluster, trouble):
    for address in cluster.listed:
        cluster.pods_at[address] = [Pod(cluster.now(), earlier_requests=10)]
        cluster.wait()
    cluster.wait(40)
    assert reports() == [trouble]


def test_a_pod_without_such_responses_does_not_end_it_after_a_reload(cluster, trouble):
    cluster.stop_collector()
    cluster.start_collector(settings(bad=ONLY_500))
    cluster.wait(40)
    assert reports() == [trouble]


def test_it_ends_with_corrected_settings(cluster, trouble):
    cluster.stop_collector()
    cluster.start_collector(settings(bad='code=~"5.."'))
    cluster.wait(30)
    assert [(each.component, each.is_over) for each in reports()] == [(trouble.component, True)]
