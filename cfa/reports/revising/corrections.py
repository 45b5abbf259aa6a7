"""List what can change the figures of a finished period (pure).

These *corrections* are recorded downtime, exclusions, planned work, and requests that were read afterwards. A setting,
a restart or an upgrade is none of them.
"""

import hashlib
from collections.abc import Iterable
from math import inf

import msgspec
from msgspec import structs

from cfa.reports.model.period import Period
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.excuses import excused_incident, excused_times
from cfa.uptime.masks import masks_of
from fivenines_core.model.renames import Renames
from fivenines_core.model.spans import Span, clip, length
from fivenines_core.wire.exclusion import LedgerExclusion

type Corrections = list[tuple[str, list[Span]]]
"""A text that says what each one is and whom it concerns, with its times."""


def corrections_of(record: UptimeRecord, exclusions: Iterable[LedgerExclusion], renames: Renames) -> Corrections:
    """Return the corrections of all periods."""
    recorded = (each for each in record.recorded_times if each.kind in ("downtime", "vouched"))
    corrections = [(f"recorded {each.service}", [(each.start, each.end)]) for each in recorded]

    excuses = excused_times(record.windows, exclusions, renames, at=inf)
    excuses += [excused_incident(each, renames) for each in record.excluded]
    outages = [each for by_id in record.outages.values() for each in by_id.values()]
    failing_times = [each for by_id in record.failing_times.values() for each in by_id.values()]
    for excuse in excuses:
        for mask in masks_of(excuse, outages, failing_times):
            corrections.append((f"excused {sorted(mask.scope)} {mask.part}", [(mask.start, mask.end)]))

    watched = record.watched
    corrections += [(f"counted {service}", spans) for service, spans in watched.traffic.items()]
    corrections += [(f"counted late {service}", spans) for service, spans in watched.late.items()]
    for service, by_source in watched.read_back.items():
        corrections += [(f"read back {service} {source}", spans) for source, spans in by_source.items()]
    return corrections


def as_known_at(record: UptimeRecord, at: float) -> UptimeRecord:
    """Return the record without the downtime that was recorded, and the incidents that were excluded, after a time."""
    recorded = [each for each in record.recorded_times if each.at <= at]
    excluded = [each for each in record.excluded if each.at <= at]
    return structs.replace(record, recorded_times=recorded, excluded=excluded)


def digest_of(corrections: Corrections, period: Period) -> str:
    """Return a text that stays the same as long as the corrections within a period do."""
    within = ((what, clip(spans, period.start, period.end)) for what, spans in corrections)
    # A quiet log has thousands of spans, so each entry is reduced to its start and its length.
    entries = sorted((what, round(spans[0][0]), round(length(spans))) for what, spans in within if spans)
    return hashlib.sha256(msgspec.json.encode(entries)).hexdigest()
