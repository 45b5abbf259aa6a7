"""The scraper reads every address of a name, and counts each request once while the addresses come and go."""

from collections import Counter

import pytest

from tests.collector.scrape.pod_cluster import LONG_AGO, TARGET, Pod, old_pods

FIRST, SECOND, THIRD, FOURTH = (f"192.0.2.{number}" for number in range(1, 5))
BALANCER_SECONDS = 40
"""By then, each address of a balancer has shown each of its replicas."""


@pytest.fixture
def pods(cluster):
    """Three pods, whose requests so far have all been scraped."""
    pods = old_pods(3)
    cluster.add_each(pods)
    cluster.start_collector()
    cluster.serve(pods)
    cluster.wait()
    return pods


@pytest.mark.slow
@pytest.mark.parametrize(
    "start_times",
    [
        pytest.param([LONG_AGO + 60 * index for index in range(12)], id="distinct start times"),
        pytest.param([LONG_AGO] * 12, id="equal start times"),
        pytest.param([round(LONG_AGO)] * 12, id="equal start times in whole seconds"),
        pytest.param([None] * 12, id="no start times"),
    ],
)
def test_twelve_pods_are_each_counted_exactly(cluster, start_times):
    cluster.add_each([Pod(started_at, earlier_requests=5000) for started_at in start_times])
    pods = {address: pod for address, (pod,) in cluster.pods_at.items()}
    cluster.start_collector()
    cluster.serve(list(pods.values()))
    assert cluster.counted() == cluster.served
    names = cluster.names()
    assert set(names.values()) == {TARGET, *(f"{TARGET}#{number}" for number in range(2, 13))}
    expected = {names[address]: pod.counts - Counter({200: 5000}) for address, pod in pods.items()}
    assert cluster.feed.by_server() == expected


def test_pods_that_have_worked_alike_are_both_counted_once_they_differ(cluster):
    pods = [Pod(round(LONG_AGO)), Pod(round(LONG_AGO))]
    cluster.add_each(pods)
    cluster.start_collector()
    for pod in pods:
        pod.counts[200] += 1  # a readiness probe
    cluster.wait(2)
    cluster.serve(pods, seconds=20)
    assert cluster.counted()[500] == cluster.served[500]


def test_one_process_at_two_addresses_is_counted_once(cluster):
    (pod,) = old_pods(1)
    cluster.add_each([pod, pod])
    cluster.start_collector()
    cluster.serve([pod], seconds=30)
    assert cluster.counted() == cluster.served


@pytest.mark.slow
@pytest.mark.parametrize("leaving", [FIRST, SECOND, THIRD])
def test_a_balancers_replicas_are_counted_once_before_and_after_it_loses_an_address(cluster, leaving):
    replicas = old_pods(3)
    for address in (FIRST, SECOND, THIRD):
        cluster.add(address, *replicas)
    cluster.start_collector()
    cluster.serve(replicas, seconds=20)
    assert cluster.counted(BALANCER_SECONDS) == cluster.served
    cluster.remove(leaving)
    cluster.wait()
    cluster.serve(replicas, seconds=20)
    assert cluster.counted(BALANCER_SECONDS) == cluster.served
    assert leaving not in cluster.names()


@pytest.mark.parametrize(("with_ipv4", "with_ipv6"), [(1, 1), (3, 3), (3, 2), (2, 3), (0, 3)])
def test_pods_with_ipv4_and_ipv6_are_counted_once_even_without_start_times(cluster, with_ipv4, with_ipv6):
    pods = [Pod(started_at=None) for _ in range(max(with_ipv4, with_ipv6))]
    cluster.add_each(pods[:with_ipv4])
    cluster.add_each(pods[:with_ipv6], prefix="2001:db8::")
    cluster.start_collector()
    cluster.serve(pods)
    assert cluster.counted() == cluster.served
    assert len(cluster.names()) == len(pods)


@pytest.mark.slow
@pytest.mark.parametrize("lookup_seconds", [0, 3600], ids=["refused", "hanging"])
def test_the_known_pods_are_read_while_lookups_fail(cluster, pods, lookup_seconds):
    cluster.lookup_fails = True
    cluster.lookup_seconds = lookup_seconds
    cluster.serve(pods, seconds=80)
    assert cluster.counted() == cluster.served
    assert [server.problem for server in cluster.state().servers] == ["", "", ""]


def test_a_name_that_is_unknown_at_first_is_down_until_it_has_addresses(cluster):
    cluster.start_collector()
    assert (cluster.state().up, cluster.state().detail) == (False, "connect_refused")
    pods = old_pods(2)
    cluster.add_each(pods)
    cluster.wait()
    cluster.serve(pods)
    assert cluster.counted() == cluster.served
    assert cluster.state().up
    assert cluster.names() == {FIRST: TARGET, SECOND: f"{TARGET}#2"}


def test_a_listed_pod_that_does_not_respond_is_shown_and_catches_up(cluster, pods):
    silent = cluster.pods_at.pop(SECOND)
    cluster.serve(pods)
    assert cluster.state().up
    assert [server.address for server in cluster.state().servers if server.problem] == [SECOND]
    cluster.pods_at[SECOND] = silent
    assert cluster.counted() == cluster.served


@pytest.mark.slow
def test_an_unlisted_pod_is_read_for_a_minute(cluster, pods):
    cluster.listed.remove(SECOND)
    cluster.serve(pods, seconds=55)
    assert cluster.counted(after_seconds=12) == cluster.served
    assert SECOND not in cluster.names()


def test_a_pod_that_leaves_and_returns_goes_on_from_its_last_scrape(cluster, pods):
    young = Pod(cluster.now())  # if it were taken for a new one, it would be counted from its start again
    cluster.add(FOURTH, young)
    cluster.serve([*pods, young])
    cluster.remove(FOURTH)
    cluster.serve([*pods, young])
    assert FOURTH not in cluster.names()
    cluster.add(FOURTH, young)
    assert cluster.counted() == cluster.served


@pytest.mark.parametrize("address", [FOURTH, SECOND], ids=["new address", "address of a former pod"])
@pytest.mark.usefixtures("pods")
def test_a_new_pod_is_counted_from_its_start(cluster, address):
    cluster.remove(SECOND)
    cluster.wait()
    new = Pod(cluster.now())
    cluster.serve([new])
    cluster.add(address, new)
    assert cluster.counted() == cluster.served


@pytest.mark.parametrize("has_start_time", [True, False])
def test_a_new_pod_that_may_be_over_ten_minutes_old_is_counted_from_its_first_scrape(cluster, has_start_time):
    cluster.start_collector()
    new = Pod(cluster.now() if has_start_time else None, earlier_requests=700)
    cluster.wait(601)
    cluster.add(FIRST, new)
    cluster.wait()
    cluster.serve([new])
    assert cluster.counted() == cluster.served


@pytest.mark.slow
@pytest.mark.usefixtures("pods")
def test_new_pods_take_the_numbers_of_former_ones(cluster):
    for number in range(4, 10):
        new = Pod(cluster.now())
        cluster.add(f"192.0.2.{number}", new)
        cluster.serve([new], seconds=4)
        cluster.remove(cluster.listed[0])
        cluster.wait()
    assert cluster.counted() == cluster.served
    assert set(cluster.feed.by_server()) == {TARGET, f"{TARGET}#2", f"{TARGET}#3", f"{TARGET}#4"}


@pytest.mark.slow
def test_pods_keep_their_numbers_and_counts_if_others_change_while_the_collector_is_off(cluster, pods):
    staying = pods[1:]
    cluster.serve(staying, seconds=60)  # some of these are stored after the last checkpoint
    cluster.stop_collector()
    cluster.remove(FIRST)
    newcomer = Pod(LONG_AGO, earlier_requests=9000)  # it must not inherit the checkpoint that its number had
    cluster.add(FOURTH, newcomer)
    cluster.serve(staying, seconds=30)
    cluster.start_collector()
    cluster.serve([*staying, newcomer])
    assert cluster.counted() == cluster.served
    assert cluster.names() == {FOURTH: TARGET, SECOND: f"{TARGET}#2", THIRD: f"{TARGET}#3"}


@pytest.mark.usefixtures("pods")
def test_a_pod_with_a_reused_number_goes_on_from_its_own_checkpoint(cluster):
    cluster.remove(SECOND)
    cluster.wait()
    new = Pod(cluster.now())
    cluster.add(FOURTH, new)
    cluster.serve([new])
    cluster.stop_collector()
    cluster.serve([new])
    cluster.start_collector()
    assert cluster.counted() == cluster.served
    assert cluster.names()[FOURTH] == f"{TARGET}#2"


@pytest.mark.parametrize("leaving", [FIRST, SECOND])
def test_a_restart_does_not_count_a_process_again_at_its_other_address(cluster, leaving):
    (pod,) = old_pods(1)
    cluster.add_each([pod, pod])
    cluster.start_collector()
    cluster.serve([pod])
    cluster.wait()
    cluster.stop_collector()
    cluster.remove(leaving)
    cluster.start_collector()
    cluster.serve([pod])
    assert cluster.counted() == cluster.served
