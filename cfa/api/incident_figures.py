"""Put the uptime's figures into an incident's JSON, and serve the table of the parts that it hit (shell)."""

import datetime as dt
from dataclasses import asdict
from typing import Any

import msgspec
from aiohttp import web
from aiohttp.helpers import content_disposition_header

from cfa.services.incident_downtime import IncidentDowntime
from fivenines_core.model.grouping import group_by
from fivenines_core.wire.api_incidents import HitPart, IncidentOutage
from fivenines_core.wire.traffic import MAX_WORST_PARTS, FailedShare
lazy from cfa.reports.rendering.sheets import SheetColumn, csv_bytes

LISTED_PARTS = 100
"""An incident's JSON has so many of the parts that it hit. The CSV file has all."""


def with_downtime(incident: dict[str, Any], downtime: IncidentDowntime) -> dict[str, Any]:
    """Return an incident with its outages and the parts that they hit. Its services' downtime is their sum."""
    if not downtime.outages:
        return incident
    parts = downtime.parts[:LISTED_PARTS]
    outages_of = group_by(downtime.outages, lambda outage: outage.service)
    parts_of = group_by(parts, lambda part: part.service)
    affected = [
        _with_figures(each, outages_of.get(each["service"], []), parts_of.get(each["service"], []))
        for each in incident["affected"]
    ]
    return incident | {
        "affected": affected,
        "outages": msgspec.to_builtins(downtime.outages),
        "parts": msgspec.to_builtins(parts),
        "parts_hit": len(downtime.parts),
    }


def _with_figures(affected: dict[str, Any], outages: list[IncidentOutage], parts: list[HitPart]) -> dict[str, Any]:
    if not outages:
        return affected
    affected = affected | {"downtime_seconds": round(sum(outage.downtime_seconds for outage in outages), 3)}
    traffic = affected["traffic"]
    # The parts of a stop are those whose requests were refused, which is no downtime.
    if not parts or not traffic or not traffic["worst_parts"] or traffic["stop_kind"]:
        return affected
    named = {each["name"]: each for each in traffic["worst_parts"]}
    worst = [
        (named.get(part.part) or _unnamed(part)) | {"downtime_seconds": part.downtime_seconds}
        for part in parts[:MAX_WORST_PARTS]
    ]
    return affected | {"traffic": traffic | {"worst_parts": worst}}


def _unnamed(part: HitPart) -> dict[str, Any]:
    """Describe a part that its alert has not named. Downtime is the failed share of a time."""
    share = (part.downtime_seconds + part.excused_seconds) / max(1.0, part.duration_seconds)
    return asdict(FailedShare(part.part, round(min(1.0, share), 3)))


def parts_file(incident: str, parts: list[HitPart]) -> web.Response:
    """Return the parts that an incident hit as a CSV file."""
    columns = [
        SheetColumn("service", str, [part.service for part in parts]),
        SheetColumn("part", str, [part.part for part in parts]),
        SheetColumn("began_at_utc", dt.datetime, [dt.datetime.fromtimestamp(part.began_at, dt.UTC) for part in parts]),
        SheetColumn("ended_at_utc", dt.datetime, [dt.datetime.fromtimestamp(part.ended_at, dt.UTC) for part in parts]),
        SheetColumn("failed_requests", int, [part.failed_requests for part in parts]),
        SheetColumn("downtime_seconds", float, [part.downtime_seconds for part in parts]),
        SheetColumn("excused_seconds", float, [part.excused_seconds for part in parts]),
    ]
    headers = {"Content-Disposition": content_disposition_header("attachment", filename=f"{incident}.csv")}
    return web.Response(body=csv_bytes(columns), content_type="text/csv", charset="utf-8", headers=headers)
