"""Let the worst source count in each section of time (pure). :mod:`cfa.uptime.requests.sections` cuts those.

The checks are a source too. They know an outage to the second, so their downtime stays as it is, and requests add only
what they have beyond it.
"""

from collections.abc import Iterable, Sequence

import numpy as np

from cfa.uptime.requests.counts import divided
from cfa.uptime.requests.downtime import NO_DOWNTIME, Downtime, merged
from cfa.uptime.requests.sections import Sections


def worst_source(sources: Iterable[Downtime], sections: Sections, checks: Downtime = NO_DOWNTIME) -> Downtime:
    """Return the downtime that some sources of requests add to that of the ``checks``."""
    return worst_of_ranked(most_measured_first(sources), sections, checks)


def most_measured_first(sources: Iterable[Downtime]) -> list[Downtime]:
    """Rank some sources. Of two that are equally bad, the one with the least estimated downtime is to be chosen."""
    return sorted(sources, key=lambda source: source.estimated_seconds)


def worst_of_ranked(sources: Iterable[Downtime], sections: Sections, checks: Downtime) -> Downtime:
    """Return the same as :func:`worst_source`. Of equally bad sources, the first is chosen."""
    failing = [source for source in sources if source]
    if not failing:
        return NO_DOWNTIME
    if len(failing) == 1 and not checks:
        return failing[0]
    failing = [source.cut_at(sections.event_edges) for source in failing]
    worst = failing[0] if len(failing) == 1 else _worst_in_each_section(failing, sections)
    return _beyond(worst, checks, sections) if checks else worst


def _worst_in_each_section(sources: Sequence[Downtime], sections: Sections) -> Downtime:
    starts = [sections.around(source.start)[0] for source in sources]
    all_starts = merged(*starts)
    # For each source, the number of the section in which each of its stretches lies.
    section_numbers = [all_starts.searchsorted(of_source) for of_source in starts]
    seconds = [  # indexed by [source, section]
        np.bincount(numbers, source.seconds, len(all_starts))
        for numbers, source in zip(section_numbers, sources, strict=True)
    ]
    worst_by_section = np.round(seconds, 6).argmax(axis=0)
    # Each source keeps its stretches in the sections in which it is the worst.
    return Downtime.joined(
        source.take(worst_by_section[section_numbers[index]] == index) for index, source in enumerate(sources)
    )


def _beyond(requests: Downtime, checks: Downtime, sections: Sections) -> Downtime:
    """Return each section's excess over the checks, placed where the requests were worse than the checks.

    If requests have 100 s of downtime in a section and the checks have 60 s, the requests' stretches shrink to 40 s.
    """
    starts, ends = sections.around(requests.start)
    # Only the stretches in a section in which the checks failed too can change. In such a section, more of the checks'
    # stretches have begun by its end than had ended by its start.
    rows = np.flatnonzero(checks.end.searchsorted(starts, "right") < checks.start.searchsorted(ends))
    if not rows.size:
        return requests
    near = requests.take(rows)
    # The arrays below have an entry for each of those stretches. ``numbers`` are those of their sections, and ``excess``
    # is that of the whole section. Each stretch gets a portion of it, by how much ``worse`` it was than the checks.
    numbers = merged(starts[rows]).searchsorted(starts[rows])
    excess = np.bincount(numbers, near.seconds)[numbers] - checks.seconds_in(starts[rows], ends[rows])
    worse = (near.seconds - checks.seconds_in(near.start, near.end)).clip(0)
    portions = divided(worse, np.bincount(numbers, worse)[numbers])
    factors = np.ones(len(starts))
    factors[rows] = excess.round(6).clip(0) * portions / near.seconds
    return requests.scaled(factors).take(factors > 0)
