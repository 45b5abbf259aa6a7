"""Convert the traffic of a snapshot of version 14, which had a sequential test for each part (pure).

The failures that had paged go on, and those that had a ticket become standing errors. Everything else is found anew.
"""

from collections.abc import Collection
from typing import Any

import msgspec

from cfa.detectors.traffic.failure import Failure
from cfa.detectors.traffic.paging_rule import SHORTEST, WINDOWS, serious_share
from cfa.detectors.traffic.recording import Recording
from cfa.detectors.traffic.report import WHOLE
from cfa.detectors.traffic.source_outages import EndedOutage, SourceOutages
from cfa.detectors.traffic.subjects import Subjects
from cfa.detectors.traffic.tally import Tally
from cfa.statistics.spans import Stretch
from cfa.uptime.record import RecordedOutage
from fivenines_core.model.formatting import failed_percent
from fivenines_core.wire.traffic import TrafficSource

Stored = dict[str, Any]
_FAILURE, _REQUESTED_AT, _FAILED_AT = 3, 4, 5
"""Positions in the stored row of a part."""
_KEPT_OF_SOURCE = ("counts", "hosts", "part_label", "split_at", "overflowed_at")


def upgrade_service(service: Stored, main: Collection[tuple[str, str]], allowed: float) -> Stored:
    """Convert one service. ``main`` has the source and the subject of the failures that its alert was about."""
    is_lone_client = service["lone_client"]["name"] is not None
    limit = float(serious_share(allowed, WINDOWS[SHORTEST].seconds))
    sources = {}
    for name, source in service["sources"].items():
        subjects = Subjects()
        for subject, row in source["parts"].items():
            if subject != WHOLE:
                subjects.history.column_of(subject)
            if (name, subject) not in main or row[_FAILURE] is None:
                continue
            failure = _failure(row, limit, source["latest_sample_seconds"])
            is_standing = _severity(subject, source) == "ticket" and not is_lone_client
            failure.is_due = _severity(subject, source) != "watch"
            failures = subjects.standing if is_standing else subjects.failures
            failures[subject] = failure
        sources[name] = {key: source[key] for key in _KEPT_OF_SOURCE} | {
            "subjects": msgspec.to_builtins(subjects),
            "places": _without_parts(source["places"]),
            "requested_at": max((row[_REQUESTED_AT] for row in source["parts"].values()), default=0.0),
        }
    return {
        "sources": sources,
        "probes": service["probes"],
        "lone_client": service["lone_client"],
        "recording": _recording(service),
    }


def _severity(subject: str, source: Stored) -> str:
    """Return the higher of a subject's severity and that of the whole, which may have paged for it."""
    rows = [source["parts"].get(each) for each in (subject, WHOLE)]
    severities = [row[_FAILURE]["severity"] for row in rows if row and row[_FAILURE]]
    return next(each for each in ("page", "ticket", "watch") if each in severities)


def _failure(row: list[Any], limit: float, sample_seconds: float) -> Failure:
    stored = row[_FAILURE]
    counted = msgspec.convert(stored["counted"], Tally)
    return Failure(
        found_at=stored["found_at"],
        # It may be milder than anything that fails today, and must not count as healthy for that.
        limit=min(limit, counted.share),
        sample_seconds=sample_seconds,
        counted=counted,
        recent_share=counted.share,
        quiet=msgspec.convert(stored["quiet"], Tally),
        failed_at=row[_FAILED_AT],
        traced_to=counted.since,
        worked_at=stored["worked_at"],
    )


def _without_parts(places: Stored) -> Stored:
    for _at, requests, failures, _failing in (*places["ticks"], places["arriving"]):
        requests.pop("part", None)
        failures.pop("part", None)
    return places


def _recording(service: Stored) -> Stored:
    """End the open records with the downtime that they have. The failures that go on get new ones from there."""
    recording = Recording()
    for name, source in service["sources"].items():
        outage = source["outage"]
        if outage and outage["is_reported"]:
            recording.ended.append(_record(outage, name, service["named"].get(name)))
            ended = EndedOutage(WHOLE, outage["since"], outage["until"])
            recording.by_source[name] = SourceOutages(name, ended=[ended])
    stored: Stored = msgspec.to_builtins(recording)
    return stored


def _record(outage: Stored, source: TrafficSource, named: Stored | None) -> RecordedOutage:
    stretches = _stretches(outage)
    share = sum(stretch.seconds for stretch in stretches) / max(1.0, outage["until"] - outage["since"])
    summary = f"{failed_percent(share)} of requests failed"
    parts = {}
    if outage["is_lone_client"]:
        stretches = (Stretch(outage["since"], outage["until"], share=0.0),)
        summary = "one client failed"
    elif named:
        parts = msgspec.convert(named["ended"], dict[str, tuple[Stretch, ...]])
        for part, meter in named["meters"].items():
            parts[part] += _stretches(meter)
    return RecordedOutage(
        id=outage["id"],
        service=outage["service"],
        source=source,
        started_at=outage["since"],
        stretches=stretches,
        incident=outage["incident"],
        summary=summary,
        scope=outage["scope"] or {},
        is_limited_to_parts=not outage["was_general"],
        parts={part: own for part, own in parts.items() if own},
    )


def _stretches(measured: Stored) -> tuple[Stretch, ...]:
    return tuple(Stretch(*each) for each in (*measured["settled"]["ended"], *measured["unsettled"]))
