"""Decide whether an alert has got worse than its latest page said, and when that pages (pure).

A page covers only what its reader could know. One failing zone must not hide three, nor the sitemap the checkout. So an
alert gets *worse* when a check that the page did not report as *down everywhere*, at all of its addresses, has been so
for the service's ``page_after``.

* An acknowledged alert then pages at once, and loses its acknowledgement.
* Any other gets an update. It pages two minutes after its latest page, unless somebody acknowledges it first. That page
  is needed because somebody may have acknowledged the alert in a pager, where fivenines does not see it.
"""

from collections.abc import Sequence
from dataclasses import replace

from cfa.incidents.alert_status import WORSE, AlertStatus, KnownFailure
from cfa.incidents.evidence import TotalFailure

CATCHING_UP_SECONDS = 120.0
"""A check that is probed less often may show a failure this long after the page for it."""
PAGE_AGAIN_SECONDS = 120.0
"""The least time between a page that nobody has acknowledged, and the next that says that it has got worse."""
FORGET_SECONDS = 600.0
"""A check that has not been down everywhere for this long can make the alert worse again."""


def follow_failures(alert: AlertStatus, failures: Sequence[TotalFailure], at: float) -> AlertStatus:
    """Return a firing alert, brought up to date with the checks that are down everywhere now."""
    # The alert has only just been announced, or comes from a release that did not keep track. Nothing is news then.
    if alert.known_failures is None:
        return replace(alert, known_failures=tuple(KnownFailure(failure.check) for failure in failures))

    down_checks = {failure.check for failure in failures}
    known = _still_known(alert.known_failures, down_checks, at)
    known_checks = {each.check for each in known}
    unknown = [failure for failure in failures if failure.check not in known_checks]
    catching_up = [failure.check for failure in unknown if _is_catching_up(failure, alert)]
    worse = [failure.check for failure in unknown if failure.has_lasted and failure.check not in catching_up]
    known += [KnownFailure(check) for check in (*catching_up, *worse)]
    alert = replace(alert, known_failures=tuple(known))

    if alert.is_acknowledged:
        # Whoever acknowledged the alert after an update about worse checks knows of those.
        return alert.with_page(WORSE, at) if worse else replace(alert, worse_checks=())
    # A return that has had no page yet gets one by the flapping rule, if it lasts.
    if not alert.has_paged:
        return alert
    alert = replace(alert, worse_checks=tuple(dict.fromkeys((*alert.worse_checks, *worse))))
    is_still_worse = not down_checks.isdisjoint(alert.worse_checks)
    if is_still_worse and at - alert.changed_at >= PAGE_AGAIN_SECONDS:
        return alert.with_page(WORSE, at)
    return alert.with_change(WORSE) if worse else alert


def without_worsening(alert: AlertStatus) -> AlertStatus:
    """Return an alert as it was before the update about its ``worse_checks``, which its next review will find again."""
    known = tuple(each for each in alert.known_failures or () if each.check not in alert.worse_checks)
    return replace(alert, known_failures=known, worse_checks=())


def _still_known(known: Sequence[KnownFailure], down_checks: set[str], at: float) -> list[KnownFailure]:
    """Return the known failures with the time at which each has ended, without those that ended long ago."""
    kept = []
    for each in known:
        if each.check in down_checks:
            kept.append(KnownFailure(each.check))
        elif each.ended_at is None:
            kept.append(KnownFailure(each.check, ended_at=at))
        elif at - each.ended_at < FORGET_SECONDS:
            kept.append(each)
    return kept


def _is_catching_up(failure: TotalFailure, alert: AlertStatus) -> bool:
    """Return whether a check may have been down everywhere at the alert's latest page, and was merely probed later."""
    paged_at = alert.changed_at
    has_worked_since = failure.worked_at > paged_at
    return not has_worked_since and failure.since <= paged_at + CATCHING_UP_SECONDS
