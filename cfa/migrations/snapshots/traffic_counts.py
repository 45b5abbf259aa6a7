"""Convert the traffic of a snapshot of version 14, 15 or 16 (pure). Their counts do not say who has written them."""

from collections.abc import Collection
from typing import Any

from cfa.detectors.traffic.model.report import WHOLE
from cfa.statistics.paging_limits import SHORTEST, WINDOWS, serious_share

Stored = dict[str, Any]
_FAILURE, _REQUESTED_AT, _FAILED_AT = 3, 4, 5
"""Positions in version 14's row of a part."""


def upgrade_service(service: Stored) -> None:
    """Convert one service of version 15 or 16 in place."""
    for source in service["sources"].values():
        source["writers"] = _writers(source["hosts"])
        for kind in ("failures", "suspects", "standing"):
            _upgrade_failures(source["subjects"].get(kind, {}))
        for failure in source["subjects"]["failures"].values():
            failure["writers"] = dict.fromkeys(source["places"].get("failing_hosts", ()), failure["last_count"][0])
    if stops := service.get("stops"):
        stops["ticket"] = stops["silence"]
    if service["lone_client"]["name"] is not None:
        _upgrade_lone_client(service["lone_client"], service["sources"]["clients"]["subjects"])


def _writers(hosts: Stored) -> Stored:
    """Turn the old dictionaries, one for each property of the hosts, into one entry for each writer."""
    by_name = {}
    for name, at in (hosts["unread_since"] | hosts["reported_at"]).items():
        by_name[name] = {
            "needed_at": at,
            "heard_at": hosts["reported_at"].get(name, 0.0),
            "counted_until": hosts.get("counted_until", {}).get(name, 0.0),
            "clock": hosts.get("writers", {}).get(name),
            "unread_since": hosts["unread_since"].get(name),
        }
    return hosts | {"by_name": by_name}


def _upgrade_failures(failures: Stored) -> None:
    for failure in failures.values():
        good, bad, _since, _until, failure["first_count"], failure["last_count"] = failure["counted"]
        failure["counted"] = (good + bad, bad)


def _upgrade_lone_client(lone: Stored, clients: Stored) -> None:
    """Keep a lone client's failures a ticket. Version 16 has them in a source of its own, and 15 among the others."""
    if lone.get("traffic"):
        lone["failures"] = lone["traffic"]["subjects"]["failures"]
        _upgrade_failures(lone["failures"])
    elif "traffic" not in lone:
        lone["failures"] = clients.pop("failures")
    if failures := lone.get("failures", {}).values():
        since = min(failure["traced_to"] for failure in failures)
        time = {"since": since, "until": max(failure["last_count"][1] for failure in failures)}
        clients["settled"] = {"times": [time, time | {"lone_client": lone["name"]}]}


def as_version_15(service: Stored, main: Collection[tuple[str, str]], allowed: float) -> Stored:
    """Convert one service of version 14, which had a sequential test for each part.

    ``main`` has the (source, part or whole) pairs that its alert was about. Only their failures go on, and those with a
    ticket become standing errors. ``allowed`` is the failed share that the service's objective allows.
    """
    limit = float(serious_share(allowed, WINDOWS[SHORTEST].seconds))
    for name, source in service["sources"].items():
        columns = {part: column for column, part in enumerate(sorted(source["parts"].keys() - {WHOLE}))}
        tracked: Stored = {"history": {"columns": columns}, "failures": {}, "standing": {}}
        for part_or_whole, row in source["parts"].items():
            if (name, part_or_whole) not in main or row[_FAILURE] is None:
                continue
            # The whole may have paged in place of a part, so the severities of both count.
            rows = filter(None, (row, source["parts"].get(WHOLE)))
            severities = {each[_FAILURE]["severity"] for each in rows if each[_FAILURE]} - {"watch"}
            # A single failing client only ever gets a ticket, so that ticket is not about standing errors.
            if severities == {"ticket"} and service["lone_client"]["name"] is None:
                tracked["standing"][part_or_whole] = _failure(row, min(limit, 2 * allowed), is_due=True)
            else:
                tracked["failures"][part_or_whole] = _failure(row, limit, is_due=bool(severities))
        source["subjects"] = tracked
        source["requested_at"] = max((row[_REQUESTED_AT] for row in source["parts"].values()), default=0.0)
    return {key: service[key] for key in ("sources", "probes", "lone_client")}


def _failure(row: list[Any], limit: float, *, is_due: bool) -> Stored:
    good, bad, since, *_ = row[_FAILURE]["counted"]
    share = bad / max(1, good + bad)
    return {key: row[_FAILURE][key] for key in ("found_at", "worked_at", "counted")} | {
        "limit": min(limit, share),  # below today's limit, it would count as healthy
        "recent_share": share,
        "failed_at": row[_FAILED_AT],
        "traced_to": since,
        "is_due": is_due,
    }
