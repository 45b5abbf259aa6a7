"""Take over the alerts about traffic that older releases have left open, without waking anybody again (pure).

They are converted while the snapshot still consists of plain dictionaries and lists. Version 14 goes through
:func:`upgrade_monitor` first, and then through :func:`name_series` like versions 15 and 16.

A stored *monitor* is one service's :class:`~cfa.alerts.per_service.monitor.MonitorState`, as a list of its fields. Only
two of them change here: the :class:`~cfa.alerts.traffic.joint.JointRule`, which holds the joint alert and the failures
of the service's traffic, and the rule for standing errors after it. The joint rule's ``coverage`` says which failures
people have been paged for (:mod:`cfa.alerts.traffic.coverage`).
"""

from typing import Any

from cfa.detectors.traffic.model.report import WHOLE
from fivenines_core.wire.marks import NEVER

Stored = dict[str, Any]
_JOINT = 4
"""The position of the joint rule in a stored monitor."""

# --- Snapshots of versions 14 to 16, which name a series by a text such as ``servers/acme`` ---


def name_series(monitor: list[Any]) -> None:
    """Give the failures of a stored monitor their series, in place.

    A ``TrafficSeries`` is stored as its source, its part and its kind. For example, the old key ``servers/acme``
    becomes ``("servers", "acme", "requests")``, and ``lone client/acme`` becomes ``("clients", "acme", "lone client")``.
    """
    joint = monitor[_JOINT]
    for failure in joint.get("failures", ()):
        if failure.get("is_stop"):
            kind = "stop"
        elif failure["severity"] == "ticket":
            kind = "lone client"
        else:
            kind = "requests"
        failure["subject"] = (failure["source"], failure["part"], kind)
        failure["is_due"] = failure["severity"] != "watch"
    # The old key "stop" names no source. It is that of the open stop, or else the servers are assumed.
    stops = [each["subject"] for each in joint.get("failures", ()) if each.get("is_stop")]
    stop = stops[0] if stops else ("servers", WHOLE, "stop")

    def series_of(key: str) -> tuple[str, str, str]:
        source, _, part = key.partition("/")
        if source == "lone client":
            return "clients", part, source
        return stop if key == "stop" else (source, part, "requests")

    if muted := joint.get("muted"):
        muted["left_out"] = [series_of(key) for key in muted.get("left_out", ())]
    coverage = joint.get("coverage", {})
    # The checks used to be stored among the series, under the key "checks". They now have fields of their own.
    coverage["news_of_checks"] = coverage.get("covered", {}).pop("checks", {}).get("news")
    coverage["checks_recovered_at"] = coverage.get("recovered_at", {}).pop("checks", NEVER)
    for covered in coverage.get("covered", {}).values():
        covered["known"] = {name: covered[name] for name in ("share", "requests")}
    # These fields of ``Coverage`` are dictionaries by series.
    for name in ("covered", "recovered_at", "passed_over_at"):
        coverage[name] = {series_of(key): value for key, value in coverage.get(name, {}).items()}


# --- Snapshots of version 14 ---


def upgrade_monitor(monitor: list[Any], groups: Stored, at: float) -> set[tuple[str, str]]:
    """Convert a stored monitor in place. Return the source and the part of each failure that its alert was about.

    Version 14 marked those failures with ``is_main``. ``groups`` holds the snapshot's incidents, and ``at`` is its
    time.
    """
    joint = monitor[_JOINT]
    alert = joint.get("alert")
    failures = [failure for failure in joint.get("failures", ()) if failure["is_main"] and alert]
    joint["failures"] = [_upgraded_failure(failure) for failure in failures]
    if alert:
        joint["parts"] = sorted({failure["part"] for failure in failures} - {WHOLE})
        # The time of the page was not stored. With None, the next tick takes all that then fails as paged for.
        joint["coverage"] = {"told_at": None, "further_parts": alert["traffic"]["further_parts"]}
        joint["retrospect"] = {"at_its_worst": joint.get("at_its_worst")}
    # A ticket that involves no checks, and is not about a single client, is now a ticket for standing errors.
    if alert and alert["severity"] == "ticket" and not alert["targets"] and not alert["traffic"]["lone_client"]:
        _make_standing(alert, groups)
        # Empty the joint rule, and give the alert to the standing rule, which follows it in the row.
        monitor[_JOINT:] = [{}, {"alert": alert, "told_at": at}]
    return {(failure["source"], failure["part"]) for failure in failures}


def _upgraded_failure(failure: Stored) -> Stored:
    """Return a failure that keeps its alert open until the next tick reports it anew.

    The fields that version 14 lacked are filled from its share and its counts. They need only be plausible, because
    that next report replaces the whole failure.
    """
    since, until = failure["last_count"]
    share = failure["share"]
    return failure | {
        "traced_to": failure["first_count"][0],
        "sample_seconds": until - since,
        "limit": share,
        # The fields of ``Level``: since, until, requests, share, at_least and at_most.
        "level": [since, until, 0.0, share, share, share],
        "shown_time": [since, until],
        "share_of_all": share if failure["part"] == WHOLE else 0.0,
    }


def _make_standing(alert: Stored, groups: Stored) -> None:
    """Turn the ticket for a mild failure into that for standing errors. Its incident must not show that as news."""
    alert["kind"] = "standing"
    alert["traffic"]["is_standing"] = True
    if group := groups["open"].get(alert["incident_id"]):
        group["incident"]["affected"][0]["traffic"] = alert["traffic"]
