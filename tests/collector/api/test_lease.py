"""Leases: one holder at a time, higher epochs, and nothing granted while an old one may still be held."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from collector.api.lease import LEASE_SECONDS_MAX, NAMES_MAX, WRITER, Claim, Leases


def request(leases: Leases, holder: str, at: float, *, epoch: int = 0, seconds: float = 5.0) -> tuple[bool, int]:
    grant = leases.acquire("j", holder, seconds=seconds, epoch=epoch, at=at, wall=1000.0 + at)
    return grant.granted, grant.epoch


def test_a_lease_belongs_to_its_holder_until_it_ends() -> None:
    """Another is refused while it lasts, and gets a higher epoch after."""
    leases = Leases(-LEASE_SECONDS_MAX)
    assert request(leases, "a", 0.0) == (True, 1_000_000)
    assert request(leases, "b", 4.0) == (False, 1_000_000)
    assert request(leases, "a", 4.0) == (True, 1_000_000)
    assert request(leases, "b", 8.9)[0] is False
    granted, epoch = request(leases, "b", 9.1)
    assert granted
    assert epoch > 1_000_000


def test_a_released_lease_is_free_at_once() -> None:
    """Only its holder can release it."""
    leases = Leases(-LEASE_SECONDS_MAX)
    request(leases, "a", 0.0)
    leases.release("j", "b", 1.0)
    assert request(leases, "b", 1.0)[0] is False
    leases.release("j", "a", 1.0)
    assert request(leases, "b", 1.0)[0] is True


def test_a_collector_that_has_just_started_waits_for_old_leases_to_expire() -> None:
    """Only an engine that claims to hold one continues at once, with its epoch."""
    leases = Leases(0.0)
    assert request(leases, "b", 1.0)[0] is False
    assert request(leases, "a", 1.0, epoch=77) == (True, 77)
    assert request(leases, "b", 1.5)[0] is False
    fresh = Leases(0.0)
    assert request(fresh, "b", LEASE_SECONDS_MAX + 0.1)[0] is True


@pytest.mark.slow
@given(st.lists(st.tuples(st.sampled_from("abc"), st.floats(0.01, 8)), max_size=60))
def test_two_engines_never_hold_the_lease_at_once(steps: list[tuple[str, float]]) -> None:
    """For any order of requests, grants do not overlap and epochs never decrease."""
    leases, now, held, last = Leases(-LEASE_SECONDS_MAX), 0.0, ("", 0.0), 0
    for holder, pause in steps:
        now += pause
        granted, epoch = request(leases, holder, now)
        if granted:
            assert held[0] == holder or held[1] <= now
            assert epoch >= last
            held, last = (holder, now + 5.0), epoch


@pytest.mark.parametrize("pair", [WRITER, Claim(may_write=False, key="ours")])
@pytest.mark.parametrize("reader", [Claim(may_write=False), Claim(may_write=False, key="guessed")])
def test_a_reader_cannot_touch_the_lease_of_a_pair(pair: Claim, reader: Claim) -> None:
    """Asking first does not block the pair, and giving back in the holder's name does not free its lease."""
    leases, request = Leases(0.0), {"seconds": 6, "epoch": 0, "at": 100.0, "wall": 1.0}
    leases.acquire("j", "reader", **request, claim=reader)
    assert leases.acquire("j", "a", **request, claim=pair).granted
    leases.release("j", "a", 100.0, reader)
    assert leases.acquire("j", "b", **request, claim=pair).holder == "a"


@pytest.mark.parametrize("pair", [WRITER, Claim(may_write=False, key="ours")])
def test_readers_cannot_take_all_names(pair: Claim) -> None:
    """A pair gets its lease however many names readers hold."""
    leases, request = Leases(0.0), {"seconds": 6, "epoch": 0, "at": 100.0, "wall": 1.0}
    for number in range(NAMES_MAX + 1):
        leases.acquire(str(number), "reader", **request, claim=Claim(may_write=False))
    assert leases.acquire("j", "a", **request, claim=pair).granted


def test_a_reader_without_a_key_leads_until_one_with_a_key_asks() -> None:
    """Without a key, the read token gets the lease, and loses it to an engine with a key."""
    leases, request = Leases(0.0), {"seconds": 6, "epoch": 0, "at": 100.0, "wall": 1.0}
    plain, keyed = Claim(may_write=False), Claim(may_write=False, key="ours")
    turns = [("a", plain), ("b", plain), ("b", keyed), ("a", plain)]
    assert [leases.acquire("j", who, **request, claim=claim).holder for who, claim in turns] == ["a", "a", "b", "b"]
