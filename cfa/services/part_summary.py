"""Sum up the verdicts on a service's parts, in the same words for the console, the terminal and the report (pure)."""

from collections import Counter
from collections.abc import Iterable, Sequence

from cfa.uptime.part_calculator import PartUptime
from fivenines_core.model.formatting import join_names
from fivenines_core.model.part_wording import common_label, plural_label
from fivenines_core.model.uptime_wording import uptime_text
from fivenines_core.wire.traffic import OTHER, TrafficSource

MAX_NAMED = 3
_SECTIONS: dict[TrafficSource, str] = {"servers": "counters", "clients": "clients"}


def count_verdicts(lines: Iterable[PartUptime]) -> Counter[str]:
    """Return the number of parts with each verdict. ``other`` is left out, as it is no tenant."""
    return Counter(line.uptime_verdict for line in lines if line.uptime_verdict and line.part != OTHER)


def summary_of(lines: Sequence[PartUptime]) -> str:
    """Return a line such as ``2 of 140 tenants missed: elm 97.10 %, birch 98.95 %``. The worst must be first."""
    counts = count_verdicts(lines)
    if not counts:
        return ""
    label = common_label(line.label for line in lines)
    of_all = f"of {counts.total():,} {label if counts.total() == 1 else plural_label(label)}"
    missed = [line for line in lines if line.uptime_verdict == "missed"]
    if counts["missed"]:
        return f"{counts['missed']:,} {of_all} missed: {_worst_of(missed)}"
    if missed:
        return f"0 {of_all} missed, but the requests under “{OTHER}” did"
    if counts["met"]:
        return f"{counts['met']:,} {of_all} met the objective"
    # In a short time, even a tenant that was wholly down may not have spent the budget of the period.
    below = [line for line in lines if line.part != OTHER and line.uptime is not None and line.uptime < line.objective]
    text = f"{len(below):,} {of_all} below the objective so far"
    return f"{text}: {_worst_of(below)}" if below else text


def _worst_of(lines: Sequence[PartUptime]) -> str:
    figures = [_named_figure(line) for line in lines if line.part != OTHER]
    named = ", ".join(figures[:MAX_NAMED])
    more = len(figures) - MAX_NAMED
    return f"{named} and {more:,} more" if more > 0 else named


def _named_figure(line: PartUptime) -> str:
    figure = uptime_text(line)
    return f"{line.part} ({figure})" if line.has_only_failures else f"{line.part} {figure}"


def overflow_warning(service: str, label: str, sources: Sequence[TrafficSource]) -> str:
    """Say that these sources have more parts than their limit, and what to do."""
    settings = join_names(f"services.{service}.{_SECTIONS[source]}.parts_max" for source in sources)
    return (
        f"Some {plural_label(label)} are beyond the limit. They are counted together as “{OTHER}”, "
        f"with no uptime or alert of their own. Raise {settings}."
    )
