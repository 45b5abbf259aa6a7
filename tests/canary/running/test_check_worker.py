"""What a host reports of a check through stalls, restarts and reloads."""

import pytest

from tests.canary.virtual_host import ERROR, GOOD, HANG, virtual_host

ORDER = {"method": "POST", "every": "1h", "page_after": "20s"}


def from_zero(response):
    return lambda at: response if at > -0.01 else GOOD


@pytest.mark.parametrize(
    ("response", "result"),
    [((1.0, None), "success"), ((1.0, "unexpected_status"), "server_fault"), ((1.0, "connect_refused"), "unreachable")],
)
def test_a_stall_puts_no_response_or_refusal_in_doubt(tmp_path, response, result):
    with virtual_host(tmp_path, every="1h", within="2s") as host:
        host.respond = from_zero(response)
        host.run_until(0.5)
        host.stall(60)
        host.run_until(62)
        assert host.results()[0] == (0, result)


def test_a_deadline_is_extended_by_the_stalls(tmp_path):
    with virtual_host(tmp_path, every="1h", within="2s") as host:
        host.respond = from_zero((4.5, None))
        host.run_until(0.5)
        host.stall(3)
        host.run_until(10)
        assert host.results() == [(0, "success")]


@pytest.mark.slow
@pytest.mark.parametrize(("stopped", "running", "timeout"), [(0.2, 0.3, 2), (0.2, 0.3, 30), (8, 12, 2), (8, 12, 30)])
def test_a_hang_is_reported_by_a_host_that_is_stopped_for_two_fifths_of_the_time(tmp_path, stopped, running, timeout):
    with virtual_host(tmp_path, every="1h", within=f"{timeout}s") as host:
        host.respond = from_zero(HANG)
        host.run_until(0.1)
        while host.now() < 4 * timeout + 2 * stopped:
            host.stall(stopped)
            host.run_until(host.now() + running)
        assert [what for _, what in host.results()].count("timeout") >= 2


@pytest.mark.parametrize("response", [HANG, (1.0, "connection_closed")])
def test_a_timeout_or_a_dropped_connection_after_a_long_stall_is_repeated(tmp_path, response):
    with virtual_host(tmp_path, **ORDER) as host:
        host.respond = lambda at: response if -0.01 < at < 1 else GOOD
        host.run_until(0.5)
        host.stall(60)
        host.run_until(100)
        assert [what for _, what in host.results()] == ["host_lag", "success"]


def test_the_last_retry_of_a_write_counts_after_a_long_stall(tmp_path):
    with virtual_host(tmp_path, **ORDER, within="5s") as host:
        host.respond = from_zero(HANG)
        host.run_until(21)
        host.stall(60)
        host.run_until(100)
        assert host.results() == [(0, "timeout"), (6, "timeout"), (20, "timeout")]


@pytest.mark.slow
@pytest.mark.parametrize(("retries", "expected"), [({}, [30.0, 50.0]), ({"retries": 0}, [])])
def test_a_missed_probe_is_made_up_within_the_retries(tmp_path, retries, expected):
    with virtual_host(tmp_path, **ORDER, **retries) as host:
        host.respond = from_zero(ERROR)
        host.run_until(-1)
        host.stall(31)
        host.run_until(200)
        assert host.sent_since(0) == expected


def test_a_failure_without_a_response_is_unobserved_while_the_host_cannot_reach_itself(tmp_path):
    with virtual_host(tmp_path, every="1h") as host:
        host.respond = from_zero(HANG)
        host.run_until(1)
        host.host.selfcheck.network_failed_at = host._loop.time()
        host.run_until(5)
        assert host.results() == [(0, "no_network")]


def test_a_host_without_tables_is_never_distrusted(tmp_path):
    with virtual_host(tmp_path, every="1h") as host:
        host.run_until(0)
        host.stall(60)
        host.run_until(62)
        assert not host.host.selfcheck.health().untrusted


def test_the_success_that_confirms_a_recovery_waits_for_the_probes_between(tmp_path):
    with virtual_host(tmp_path, every="2s", within="30s") as host:
        host.respond = lambda at: ERROR if -0.01 < at < 5 else HANG if 9 < at < 11 else GOOD
        host.run_until(45)
        confirming = [each for each in host.reported if each.second >= 16 and each.what == "success"]
        (timeout,) = (each for each in host.reported if each.what == "timeout")
        assert min(each.arrived_at for each in confirming) >= timeout.arrived_at


@pytest.mark.slow
@pytest.mark.parametrize(
    ("restarts", "expected"),
    [
        ([(5, 6)], [0, 0.3, 20]),
        ([(0.1, 2)], [0, 2, 20]),
        ([(5, 40)], [0, 0.3, 40]),
        ([(5, 6), (25, 26), (30, 31)], [0, 0.3, 20]),
    ],
)
def test_a_restart_neither_drops_nor_adds_a_retry_of_a_write(tmp_path, restarts, expected):
    with virtual_host(tmp_path, **ORDER) as host:
        host.respond = from_zero(ERROR)
        for stop, start in restarts:
            host.run_until(stop)
            host.stop()
            host.run_until(start)
            host.start()
        host.run_until(200)
        assert host.sent_since(0) == expected


@pytest.mark.parametrize(
    ("restarts", "expected"), [([(-1, 5)], [5]), ([(1, 5), (6, 7), (8, 9)], [0, 5, 7]), ([(1, 5), (20, 21)], [0, 5])]
)
def test_a_planned_write_that_a_restart_has_cost_is_made_up_within_the_retries(tmp_path, restarts, expected):
    with virtual_host(tmp_path, **ORDER, within="10s") as host:
        host.respond = from_zero((3.0, None))
        for stop, start in restarts:
            host.run_until(stop)
            host.stop()
            host.run_until(start)
            host.start()
        host.run_until(60)
        assert host.sent_since(-1) == expected


@pytest.mark.parametrize(("settings", "expected"), [({}, 3), ({"retries": 2}, 2), ({"method": "POST"}, 0)])
def test_a_start_probes_what_only_reads_within_its_retries(tmp_path, settings, expected):
    with virtual_host(tmp_path, every="1h", **settings) as host:
        for at in (10, 20, 30):
            host.run_until(at)
            host.stop()
            host.start()
        host.run_until(40)
        assert len(host.sent_since(1)) == expected


@pytest.mark.slow
def test_a_recovery_is_confirmed_after_a_restart(tmp_path):
    with virtual_host(tmp_path, every="1h") as host:
        host.respond = lambda at: ERROR if -0.01 < at < 5 else GOOD
        host.run_until(8)
        host.stop()
        host.start()
        host.run_until(200)
        assert host.sent_since(5) == [6.0, 8.0, 16.1]


@pytest.mark.slow
def test_a_check_that_a_reload_has_fixed_confirms_its_recovery(tmp_path):
    with virtual_host(tmp_path, every="1h") as host:
        host.respond = lambda at: ERROR if -0.01 < at < 40 else GOOD
        host.run_until(40)
        host.reload(within="9s")
        host.run_until(200)
        assert host.sent_since(40) == [40.0, 50.0]


@pytest.mark.slow
def test_changing_page_after_moves_the_pending_retry(tmp_path):
    with virtual_host(tmp_path, **ORDER) as host:
        host.respond = from_zero(ERROR)
        host.run_until(5)
        host.reload(page_after="45s")
        host.run_until(200)
        assert host.sent_since(0) == [0, 0.3, 45]
