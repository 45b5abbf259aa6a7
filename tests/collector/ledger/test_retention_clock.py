"""A wrong clock does not make retention delete data early."""

from collector.ledger.retention_clock import JUMP_SECONDS, TRUST_AFTER_SECONDS, RetentionClock

NOW = 1_800_000_000.0
YEAR = 365 * 86_400.0


def test_a_clock_that_is_briefly_ahead_expires_nothing() -> None:
    """A jump is accepted after an hour, and a correction at once."""
    age = RetentionClock(NOW)
    assert [age.now(NOW + YEAR, running) for running in (0.0, 60.0)] == [NOW, NOW]
    assert age.now(NOW + 70, 70.0) == NOW + 70
    assert age.now(NOW + YEAR, 80.0) == NOW + 70
    assert age.now(NOW + YEAR + 3600, 80.0 + TRUST_AFTER_SECONDS) == NOW + YEAR + 3600
    assert age.now(NOW + 4000, 4000.0) == NOW + 4000


def test_a_clock_that_advances_normally_is_trusted() -> None:
    """So is any clock when there is nothing to lose."""
    age = RetentionClock(NOW)
    assert age.now(NOW + JUMP_SECONDS, 1.0) == NOW + JUMP_SECONDS
    assert RetentionClock(0.0).now(NOW, 0.0) == NOW
