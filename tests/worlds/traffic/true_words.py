"""The fifth promise: what a message says about failing traffic is what happened."""

from collections.abc import Iterator

from tests.worlds.allowances import Allowance
from tests.worlds.messages import Message
from tests.worlds.statements import Lasted, Recovered, Since, statements_in
from tests.worlds.traffic.truth import Failure, TrafficTruth
from tests.worlds.truth import Violation

FAINT_SHARE = 0.01
UNLUCKY_FAILURES = 7
"""Once in a thousand times, so many expected failures do not come."""


def untrue_words(truth: TrafficTruth, message: Message) -> Iterator[Violation]:
    """Yield what is untrue in a message."""
    if not truth.allows(Allowance.TIMES_OF_TWO_CLOCKS, truth.has_clock_step):
        yield from _untrue_times(truth, message)


def _untrue_times(truth: TrafficTruth, message: Message) -> Iterator[Violation]:
    for statement in statements_in(truth.world, message):
        failures = [each for name in statement.services for each in truth.faults(name) if each.at < message.at]
        if not failures or truth.allows(Allowance.FAINT_FAILURE, any(each.share < FAINT_SHARE for each in failures)):
            continue
        text = f"{message.destination} reads: {statement.words}"
        if isinstance(statement, Since | Lasted):
            is_true = any(_is_near(truth, each, statement.start, each.at) for each in failures)
            yield from truth.check(
                is_true, Violation(message.at, "true_start", f"{text} (from {statement.start:.0f} s)")
            )
        if isinstance(statement, Lasted | Recovered):
            is_true = any(_is_near(truth, each, statement.end, each.end) for each in failures)
            yield from truth.check(is_true, Violation(message.at, "true_end", f"{text} (to {statement.end:.0f} s)"))
        if isinstance(statement, Lasted) and statement.seconds is not None:
            is_true = abs(statement.end - statement.start - statement.seconds) <= Allowance.PRINTED_TIME.seconds
            yield from truth.check(is_true, Violation(message.at, "true_duration", text))


def _is_near(truth: TrafficTruth, failure: Failure, stated: float, true: float) -> bool:
    margin = truth.blur(failure.service, true) + failure.seconds_for(UNLUCKY_FAILURES)
    return abs(stated - true) <= margin + Allowance.PRINTED_TIME.seconds
