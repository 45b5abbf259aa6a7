"""A wrong clock does not make retention delete data early."""

from collector.ledger.retention_clock import JUMP_SECONDS, TRUST_AFTER_SECONDS, RetentionClock

NOW = 1_800_000_000.0
YEAR = 365 * 86_400.0


def test_a_clock_that_is_ahead_for_a_while_makes_nothing_old() -> None:
    """Neither at the start nor later; after an hour it is believed, and one that was put right is at once."""
    age = RetentionClock(NOW)
    assert [age.now(NOW + YEAR, running) for running in (0.0, 60.0)] == [NOW, NOW]
    assert age.now(NOW + 70, 70.0) == NOW + 70
    assert age.now(NOW + YEAR, 80.0) == NOW + 70
    assert age.now(NOW + YEAR + 3600, 80.0 + TRUST_AFTER_SECONDS) == NOW + YEAR + 3600
    assert age.now(NOW + 4000, 4000.0) == NOW + 4000


def test_a_clock_that_goes_on_is_believed() -> None:
    """So is any clock where there is nothing that could be lost."""
    age = RetentionClock(NOW)
    assert age.now(NOW + JUMP_SECONDS, 1.0) == NOW + JUMP_SECONDS
    assert RetentionClock(0.0).now(NOW, 0.0) == NOW
