"""When a host marks itself unhealthy, and when it recovers."""

import pytest

from canary.self_check import selfcheck
from canary.self_check.host_health import EchoResult, HostHealth, SelfCheckResult, failed_checks

GOOD = SelfCheckResult(loopback=EchoResult.ANSWERED, own_zone=EchoResult.ANSWERED)


def check(**changes: object) -> SelfCheckResult:
    return SelfCheckResult(**({"loopback": EchoResult.ANSWERED, "own_zone": EchoResult.ANSWERED} | changes))  # type: ignore[arg-type]


@pytest.mark.parametrize(
    ("bad", "reason"),
    [
        (check(loopback=EchoResult.SILENT), "loopback_failed"),
        (check(own_zone=EchoResult.REFUSED), "control_echo_failed"),
        (check(other_zones={"az2": EchoResult.SILENT, "az3": EchoResult.SILENT}), "zones_unreachable"),
        (check(clock_offset_ms=-3000.0), "clock_offset"),
        (check(fd_ratio=0.95), "fd_exhausted"),
    ],
)
def test_two_failed_self_checks_in_a_row_make_a_host_untrusted(bad: SelfCheckResult, reason: str) -> None:
    """The verdict has a reason, and ends after five good seconds."""
    host_health = HostHealth()
    assert host_health.step(bad, 0.0) == ()
    assert host_health.suspicious
    assert host_health.step(bad, 1.0) == host_health.step(GOOD, 5.9) == (reason,)
    assert host_health.step(GOOD, 6.0) == ()


def test_a_single_failed_self_check_leaves_a_host_trusted() -> None:
    host_health = HostHealth()
    for at in range(0, 10, 2):
        assert not host_health.step(check(loopback=EchoResult.SILENT), at)
        assert not host_health.step(GOOD, at + 1)


def test_a_stalled_loop_makes_a_host_untrusted_at_once() -> None:
    """Half a second of lag needs no confirmation."""
    assert HostHealth().step(check(lag_ms=501.0), 0.0) == ("loop_lag",)
    assert not HostHealth().step(check(lag_ms=499.0), 0.0)


@pytest.mark.parametrize(
    "others",
    [
        {"az2": EchoResult.REFUSED, "az3": EchoResult.REFUSED},
        {"az2": EchoResult.SILENT, "az3": EchoResult.ANSWERED},
        {"az2": EchoResult.SILENT, "az3": EchoResult.REFUSED},
        {},
    ],
)
def test_dead_zones_do_not_make_a_host_distrust_itself(others: dict[str, EchoResult]) -> None:
    """A refusal proves that the network works, and one silent zone may be that zone's fault."""
    assert failed_checks(check(other_zones=others)) == ()


def test_an_echo_that_a_stall_cut_short_does_not_blame_the_network() -> None:
    silent = dict.fromkeys(("loopback", "own_zone"), EchoResult.SILENT)
    silent["other_zones"] = dict.fromkeys(("az2", "az3"), EchoResult.SILENT)
    assert len(failed_checks(check(**silent))) == 3
    assert failed_checks(check(**silent, was_stalled=True)) == ()
    assert failed_checks(check(loopback=EchoResult.REFUSED, was_stalled=True)) == ("loopback_failed",)


def test_a_suspend_counts_as_a_stall_although_the_clock_did_not_show_it(monkeypatch: pytest.MonkeyPatch) -> None:
    """The attempt in flight is discarded, the next one counts, and the host distrusts itself."""
    slept = 0.0
    monkeypatch.setattr(selfcheck, "suspended_seconds", lambda: slept)
    ticker = selfcheck.LagTicker()
    ticker.worst_ms("host")
    ticker._expected = now = 100.0
    assert not ticker.stalls(now - 0.05).explains_failure(now - 1.0, now - 0.05, is_timeout=True)
    slept = 600.0
    assert ticker.stalls(now - 0.04).explains_failure(now - 1.0, now - 0.04, is_timeout=False)
    assert not ticker.stalls(now + 0.2).explains_failure(now + 0.1, now + 0.2, is_timeout=False)
    assert ticker.worst_ms("host") == pytest.approx(600_000.0, rel=0.01)


def test_a_long_stall_is_no_part_of_the_latency_even_before_the_ticker_has_seen_it() -> None:
    ticker = selfcheck.LagTicker()
    ticker._expected = 100.0
    assert ticker.running_seconds(99.5, 100.1) == pytest.approx(0.6)
    assert ticker.running_seconds(99.7, 100.8) == pytest.approx(0.2)  # it may have begun just after the last tick
