"""Turn the failed probes in a canary's reading into the failures that alerts count (pure)."""

import msgspec

from cfa.detectors.checks.target import TargetKey
from fivenines_core.model.resources import ProbedTarget
from fivenines_core.wire.attributes import BODY, REDIRECTED_TO, REMEMBERED_ADDRESS, STEPS, response_headers
from fivenines_core.wire.categories import Connection, Level, Outcome
from fivenines_core.wire.incident import FailureExample
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Reading
from fivenines_core.wire.steps import decode_steps


class FailedProbe(msgspec.Struct, frozen=True):
    """One failed probe, which took ``seconds``. ``is_planned`` is true for a scheduled probe, false for a retry."""

    target: TargetKey
    location: str
    is_planned: bool
    is_wrong_response: bool
    phase: str | None
    example: FailureExample
    seconds: float = 0.0


def failures_in(reading: Reading, probed: ProbedTarget, host: str, now: float) -> list[FailedProbe]:
    """Return the failures in a reading that arrived at ``now``, in the order of their probes.

    ``probed`` names the check, address and location that the reading is about, and ``host`` is the canary's host.
    """
    # Despite its name, reading.failures also holds successes that came with a warning or with step times.
    observations = [observation for observation in reading.failures if observation.outcome.is_bad]
    if not observations:
        observations = _without_details(reading)
    observations.sort(key=lambda observation: observation.at)
    # A planned probe is one on the check's regular schedule, as opposed to a retry after a failure. Only the
    # planned probes are reported at the level ``ATTEMPT``.
    is_planned = reading.series.level is Level.ATTEMPT
    return [_to_failure(observation, probed, host, now, is_planned=is_planned) for observation in observations]


def _without_details(reading: Reading) -> list[Observation]:
    """Return a stand-in observation for each bad outcome that a reading counts without giving details.

    A canary drops the details and keeps only the counts when its spool, the queue of its unsent results, is full.
    """
    series = reading.series
    return [
        Observation(
            at=float(reading.at),
            check=series.check or "",
            connection=series.connection or Connection.FRESH,
            operation=series.operation,
            resource=series.resource,
            outcome=outcome,
            reason=outcome.value,
        )
        for outcome, count in reading.counts.items()
        if count and outcome.is_bad
    ]


def _to_failure(
    observation: Observation, probed: ProbedTarget, host: str, now: float, *, is_planned: bool
) -> FailedProbe:
    attributes = observation.attributes or {}
    # The canary's clock may be ahead, but a probe cannot have started or ended after its result arrived.
    started_at = min(float(observation.at), now)
    seconds = min(observation.total_ms / 1000, now - started_at)
    example = FailureExample(
        at=started_at,
        host=host,
        reason=observation.reason,
        check=probed.check,  # for checks, this field holds the name of the check
        operation=str(observation.operation),
        request_id=observation.request_id,
        address=observation.peer,
        status=observation.status,
        detail=observation.detail,
        asked=observation.asked,
        body=attributes.get(BODY),
        headers=response_headers(attributes) or None,
        redirected_to=attributes.get(REDIRECTED_TO),
        steps=decode_steps(attributes.get(STEPS, "")) or None,
        is_address_remembered=REMEMBERED_ADDRESS in attributes,
    )
    return FailedProbe(
        target=TargetKey.of(probed),
        location=probed.location,
        is_planned=is_planned,
        is_wrong_response=observation.outcome is Outcome.WRONG_ANSWER,
        phase=str(observation.phase) if observation.phase else None,
        example=example,
        seconds=seconds,
    )
