"""Find out from a probe's result whether and when its target responded (pure)."""

import math
from collections.abc import Iterator
from itertools import compress

from fivenines_core.wire.categories import LATENCY_BOUNDS_MS, Outcome
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Reading

START_MARGIN_SECONDS = 2.0
"""How far the loss of an uplink may be from the last batch before it: a reporting period, and some clock offset."""
MIN_CUT_SECONDS = 4.0
"""A shorter time without responses may be just the pause between two probes."""


def got_response(observation: Observation) -> bool:
    """Return True if the target sent something. A refusal or a reset may come from the host's own gateway."""
    return (
        observation.outcome not in (Outcome.UNREACHABLE, Outcome.TIMEOUT)
        or observation.status is not None
        or observation.reason.startswith("certificate_")
    )


def response_seconds(reading: Reading) -> Iterator[int]:
    """Yield the seconds in which the reading's target responded.

    A probe that starts without an uplink can succeed once it is back, so its latency is added to its start. A success
    in the last latency bucket has no known end, and is left out.
    """
    if reading.counts.get(Outcome.SUCCESS) and not reading.latency:
        yield reading.at
    for bound_ms in compress(LATENCY_BOUNDS_MS, reading.latency):
        yield reading.at + int(bound_ms // 1000)
    for failure in reading.failures:
        if got_response(failure) and math.isfinite(ended := failure.at + failure.total_ms / 1000):
            yield int(ended)
