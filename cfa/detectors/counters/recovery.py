"""Is it over? What a count of requests says of a failure that may have ended (pure)."""

from math import exp, lgamma, log

from cfa.config.policy import QUIET_MOST_SECONDS
from cfa.detectors.counters.policy import CLEAR_CONFIDENCE, CLEAR_FLOOR, CLEAR_SHARE, QUIET_SECONDS, TICK_SECONDS


def clear_share(share: float) -> float:
    """p_clear: what an incident of this share would still have to show, if it went on."""
    return max(share * CLEAR_SHARE, min(CLEAR_FLOOR, share), 1e-9)


def speaks_for_recovery(failures: int, attempts: int, share: float) -> bool:
    """Whether so few failures would be improbable (``CLEAR_CONFIDENCE``) if p_clear still failed: P(X ≤ failures) by Poisson."""
    mean = attempts * clear_share(share)
    if failures >= mean:
        return False
    first = exp(max(-700.0, failures * log(mean) - mean - lgamma(failures + 1)))
    # terms fall by at least failures / mean: a geometric bound of the sum below
    return first / (1 - failures / mean) <= CLEAR_CONFIDENCE


def is_over(seconds: float, needed: float, failures: int, attempts: int, share: float) -> str | None:
    """Why so many calm seconds are the end of a failure, or None; ``needed``: calm seconds at least."""
    if seconds >= needed and speaks_for_recovery(failures, attempts, share):
        return "recovered"
    return "quiet" if attempts and not failures and seconds >= QUIET_MOST_SECONDS else None


def is_calm(failures: int, attempts: int, share: float) -> bool:
    """Whether a tick by itself looks more like recovery than like more of the same."""
    return failures <= attempts * clear_share(share) / 2


def last_spell(slots: list[tuple[int, int, int]]) -> int:
    """The slot (begin, good, bad) that failures go on from without a pause that would have ended an incident."""
    first, failed_at, good, bad, calm = 0, 0, 0, 0, 0
    for i, (at, more, failed) in enumerate(slots):
        if not failed:
            calm += more
            continue
        if bad and calm and is_over(at - failed_at - TICK_SECONDS, QUIET_SECONDS[0], 0, calm, bad / (good + bad)):
            first, good, bad, calm = i, 0, 0, 0
        failed_at, good, bad, calm = at, good + calm + more, bad + failed, 0
    return first
