"""Count the failures that a second counter holds, which the ``errors`` setting names (pure).

The samples of a page are kept by their labels, such as ``{route="/"}``, which both counters may have. So those of the
second counter get one more label, as in ``{__second_counter__="errors_total",route="/"}``. Both counters can then be
followed together, and a restart resets both.
"""

from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import reduce
from typing import NamedTuple

from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.counts import merge
from fivenines_core.wire.series import PartReadings, Series
from fivenines_core.wire.traffic import OTHER

ERRORS_LABEL = "__second_counter__"
"""Its value is the name of the second counter. Prometheus reserves such labels, so no program has this one."""
_ERRORS_LABEL_START = "{" + ERRORS_LABEL
UNMATCHED_SECONDS = 90
"""An error waits this long for its request to appear in ``total``, which is more than one scrape by Prometheus."""


class _Errors(NamedTuple):
    at: int
    requests: int


Unmatched = Mapping[tuple[Series, str], list[_Errors]]
"""By series and part, the errors that have not been taken off ``total`` yet, oldest first."""


def with_errors_label(labels: str, counter: str) -> str:
    """Put ``ERRORS_LABEL`` first among the labels of a sample of the second counter."""
    return f'{_ERRORS_LABEL_START}="{counter}",{labels[1:]}'  # their own opening brace is dropped


def has_errors_label(labels: str) -> bool:
    """Return whether these are the labels of a sample of the second counter."""
    return labels.startswith(_ERRORS_LABEL_START)


def undivided(parts: PartReadings) -> PartReadings:
    """Count all requests as ``other``, for a second counter that lacks the label of ``part``.

    Otherwise every tenant would seem flawless, and the errors would be a part of their own that is always down.
    """
    return replace(
        parts,
        counts={outcome: {OTHER: sum(by_part.values())} for outcome, by_part in parts.counts.items()},
        statuses={status: {OTHER: sum(by_part.values())} for status, by_part in parts.statuses.items()},
        refusals_by_part={status: {OTHER: sum(by_part.values())} for status, by_part in parts.refusals_by_part.items()},
        refused_successes={OTHER: sum(parts.refused_successes.values())} if parts.refused_successes else {},
        latency={OTHER: reduce(merge, parts.latency.values())} if parts.latency else {},
    )


def without_errors(readings: Iterable[PartReadings], before: Unmatched) -> tuple[tuple[PartReadings, ...], Unmatched]:
    """Take the failures off the successes, for a ``total`` that holds both. Also return the errors that are left.

    Many programs count a request at its start and its error at its end, so the two may be in different scrapes. A quiet
    service that fails every request would otherwise seem to fail only half of them.
    """
    unmatched = dict(before)
    corrected = []
    for parts in readings:
        for part, count in parts.counts.get(Outcome.SERVER_FAULT, {}).items():
            unmatched[parts.series, part] = [*unmatched.get((parts.series, part), ()), _Errors(parts.at, count)]
        successes = dict(parts.counts.get(Outcome.SUCCESS, {}))
        # Every waiting error may expire now, but only those of this series can be matched.
        for series, part in list(unmatched):
            recent = [errors for errors in unmatched.pop((series, part)) if parts.at - errors.at <= UNMATCHED_SECONDS]
            if series == parts.series and part in successes:
                successes[part], recent = _match(successes[part], recent)
            if recent:
                unmatched[series, part] = recent
        counts = parts.counts | {Outcome.SUCCESS: {part: count for part, count in successes.items() if count}}
        counts = {outcome: by_part for outcome, by_part in counts.items() if by_part}
        # A 4xx that the second counter holds is no success any more. ``&`` keeps the smaller count of each part.
        refused_successes = dict(Counter(parts.refused_successes) & Counter(successes))
        if counts or parts.latency:
            corrected.append(replace(parts, counts=counts, refused_successes=refused_successes))
    return tuple(corrected), unmatched


def _match(requests: int, waiting: list[_Errors]) -> tuple[int, list[_Errors]]:
    """Pair requests with errors, and return what is left of both. The newest come first, so that a surplus expires."""
    left: list[_Errors] = []
    for errors in reversed(waiting):
        matched = min(requests, errors.requests)
        requests -= matched
        if matched < errors.requests:
            left.insert(0, _Errors(errors.at, errors.requests - matched))
    return requests, left
