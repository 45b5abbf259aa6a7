"""Decide whether an alert has got worse, by a further failure that its page does not cover (pure).

A page covers the failures that it reported, and those that had probably begun but were seen only later. A page about
one zone must not hide the failure of three, nor a page about the sitemap a failure of the checkout.

An alert therefore gets *worse* when a check that its page does not cover has been *down everywhere*, which means at all
of its addresses, for the service's ``page_after``. A failure that has recovered is no longer covered, and is news again
once it has lasted for two minutes. :mod:`cfa.alerts.traffic.coverage` finds the news among the failures of traffic.

* An acknowledged alert then pages at once, and loses its acknowledgement.
* Any other gets an update. It pages two minutes after its latest page, unless somebody acknowledges it first. That page
  is needed because somebody may have acknowledged the alert in a pager, where fivenines does not see it.
"""

from collections.abc import Sequence
from dataclasses import replace

from cfa.incidents.alert_status import WORSE, AlertStatus, KnownDownCheck
from cfa.incidents.evidence import TotalFailure
from fivenines_core.model.page_after import RECOVERY_SECONDS
from fivenines_core.wire.flapping import RETURN_PAGE_SECONDS, RETURN_SECONDS, Returns
from fivenines_core.wire.marks import NEVER

CATCHING_UP_SECONDS = 120.0
"""A check that is probed less often may show a failure this long after the page for it."""
PAGE_AGAIN_SECONDS = 120.0
"""The least time between a page that nobody has acknowledged, and the next that says that it has got worse."""


def is_late_to_show(since: float, worked_at: float, paged_at: float) -> bool:
    """Return whether a failure that was first seen at ``since`` may already have existed at the time of a page.

    That is so if it showed soon after the page, and its last success (``worked_at``) was no later than the page.
    """
    return worked_at <= paged_at and since <= paged_at + CATCHING_UP_SECONDS


def has_lasted_as_return(since: float, seconds: float, recovered_at: float) -> bool:
    """Return whether a failure that began at ``since``, and has lasted for ``seconds``, passes the rule for returns.

    If it began soon after the same thing had recovered (``recovered_at``), it is a return, and must last for two
    minutes. Any other failure passes at once.
    """
    return seconds >= RETURN_PAGE_SECONDS or since - recovered_at > RETURN_SECONDS


def follow_failures(
    alert: AlertStatus, failures: Sequence[TotalFailure], returns: Returns | None, at: float
) -> AlertStatus:
    """Return a firing alert, brought up to date with the checks that are down everywhere now."""
    # The alert has only just been announced. Nothing is news then.
    if alert.known_failures is None:
        return replace(alert, known_failures=tuple(KnownDownCheck(failure.check) for failure in failures))

    down_checks = {failure.check for failure in failures}
    known = _still_known(alert.known_failures, down_checks, at)
    worse = []
    for failure in failures:
        earlier = known.get(failure.check)
        # None means that the check is known to be down still, and ``NEVER`` that it has no known earlier failure.
        recovered_at = earlier.ended_at if earlier else NEVER
        if recovered_at is None or _is_covered(failure, recovered_at, alert, returns):
            known[failure.check] = KnownDownCheck(failure.check)
        elif failure.has_lasted and has_lasted_as_return(failure.since, failure.seconds, recovered_at):
            known[failure.check] = KnownDownCheck(failure.check)
            worse.append(failure.check)
    alert = replace(alert, known_failures=tuple(known.values()), worse_at=at if worse else alert.worse_at)

    if alert.is_acknowledged:
        # Whoever acknowledged the alert after an update about worse checks knows of those.
        return alert.with_page(WORSE, at) if worse else replace(alert, worse_checks=())
    # An alert that came back soon after its recovery (a return) may not have paged yet. It will anyway, if it lasts.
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


def _still_known(known: Sequence[KnownDownCheck], down_checks: set[str], at: float) -> dict[str, KnownDownCheck]:
    """Return the known failures by check, brought up to date with the ``down_checks``.

    A failure whose check is no longer down ends at ``at``. An ended one is kept for as long as the check could fail
    again as a return, and while the check is down again.
    """
    kept = {}
    for each in known:
        if each.ended_at is None and each.check not in down_checks:
            kept[each.check] = KnownDownCheck(each.check, ended_at=at)
        elif each.ended_at is None or each.check in down_checks or at - each.ended_at <= RETURN_SECONDS:
            kept[each.check] = each
    return kept


def _is_covered(failure: TotalFailure, recovered_at: float, alert: AlertStatus, returns: Returns | None) -> bool:
    """Return whether people know that a check is down, although it was not at the previous review."""
    if is_late_to_show(failure.since, failure.worked_at, alert.changed_at):
        return True
    if recovered_at == NEVER:
        return False
    # The check was down before. That failure still covers this one if the pause was too short to be a recovery, or if
    # somebody has acknowledged the alert since the check went down again.
    has_not_recovered = failure.since < recovered_at + RECOVERY_SECONDS
    is_acknowledged_since = failure.since <= (alert.acknowledged_at or NEVER)
    # If the check failed again as part of the whole alert's return, that return pages for it once it has lasted.
    is_flapping = returns is not None and failure.worked_at <= returns.since + RECOVERY_SECONDS
    return has_not_recovered or is_acknowledged_since or is_flapping
