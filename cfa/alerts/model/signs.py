"""Say by which *signs* an outage is recognised when it returns: the sources that see it, and what fails (pure).

A sign is a string. ``checks``, ``servers`` or ``clients`` means that this source sees the failure, and ``not servers``
that the servers do not. ``part acme`` means that the tenant or route acme fails. If the whole service fails, the name
after ``part`` is empty. ``stopped`` means that no requests arrive.
"""

from collections.abc import Collection, Iterable

from cfa.detectors.traffic.model.report import WHOLE, TrafficReport

CHECKS = "checks"
_STOPPED = "stopped"
_PART = "part "
_HEALTHY = "not "


def signs_of(report: TrafficReport, parts: Iterable[str]) -> list[str]:
    """Return the signs of failing traffic. A source that has no counts of its time yet gives none."""
    traffic = report.description
    if traffic.has_stopped:
        return [_STOPPED]
    signs = [source.name for source in traffic.sources]
    signs += [_HEALTHY + source for source in (*traffic.healthy_sources, *report.idle_sources)]
    signs += [_PART + part for part in (parts if traffic.is_limited_to_parts else [WHOLE])]
    return signs


def are_new(signs: Collection[str], known: Collection[str]) -> bool:
    """Return whether something fails that did not before, or a source that saw the failure before now sees nothing."""
    healthy = {sign.removeprefix(_HEALTHY) for sign in signs if sign.startswith(_HEALTHY)}
    return not failing_signs(signs) <= set(known) or not healthy.isdisjoint(known)


def failing_signs(signs: Collection[str]) -> set[str]:
    """Return the signs without those of healthy sources."""
    return {sign for sign in signs if not sign.startswith(_HEALTHY)}


def is_same_outage(signs: Collection[str], earlier: Collection[str]) -> bool:
    """Return whether a failure with these ``signs`` is a return of the outage that had the ``earlier`` ones."""
    if are_new(signs, earlier):
        return False
    # Checks show a failure before the counts of traffic do. So if they fail, it means nothing that signs are missing.
    if CHECKS in signs:
        return True
    # It is another outage if the checks, or a part, failed last time and do not now.
    missing = set(earlier) - set(signs)
    return not any(sign == CHECKS or sign.startswith(_PART) for sign in missing)
