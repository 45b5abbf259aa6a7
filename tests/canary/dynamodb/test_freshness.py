"""The age of other regions' heartbeats."""

from canary.dynamodb.freshness import Freshness


def test_a_steady_lag_is_measured_and_warned_of_until_it_ends() -> None:
    """The heartbeats keep changing, but each is 90 s old. A failed read changes nothing but the gauge."""
    freshness = Freshness(60)
    for at in (0, 2):
        freshness.read("west", 910 + at, wall=1000 + at, at=at)
        freshness.read("north", 999 + at, wall=1000 + at, at=at)
    assert freshness.ages == {"west": 90, "north": 1}
    freshness.unreadable("west")
    assert freshness.ages == {"north": 1}
    warning = freshness.warning(2)
    assert warning is not None
    assert (warning.detail, warning.outcome.is_bad) == ("west", False)
    assert freshness.warning(3) is None
    freshness.read("west", 1009, wall=1010, at=10)
    assert freshness.warning(10) is None


def test_a_missing_heartbeat_and_one_from_the_future_grow_old() -> None:
    """Neither a misspelt region nor a fast clock looks fresh."""
    freshness = Freshness(60)
    for at in (0, 70):
        freshness.read("wset", None, wall=1000 + at, at=at)
        freshness.read("north", 5000, wall=1000 + at, at=at)
    assert freshness.ages == {"wset": 70, "north": 70}
