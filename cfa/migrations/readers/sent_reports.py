"""Read the document of a report that any release has sent to a customer (pure).

What was never stored cannot be supplied. Releases up to 0.4.0 kept no ``proof``, so their reports have no workbook.
Those up to 0.5.0 kept no ``unwatched`` times, so theirs have no picture of the days.
"""

import zlib
from compression import zstd
from typing import Any

import msgspec

from fivenines_core.model.spans import length
from fivenines_core.wire.compression import is_compressed


def json_as_sent(document: bytes) -> bytes:
    """Return a packed report's JSON, unchanged. Releases up to 0.5.0 deflated it."""
    return zstd.decompress(document) if is_compressed(document) else zlib.decompress(document)


def in_todays_shape(document: bytes) -> dict[str, Any]:
    """Return a packed report's JSON, with the fields that make today's code show what was sent."""
    report: dict[str, Any] = msgspec.json.decode(json_as_sent(document))
    contract = report["contract"]
    # Up to 0.4.0, a contract had no hours.
    contract.setdefault("counted_seconds", report["end"] - contract["counted_from"])
    # Up to 0.5.0 there was no brief rule. The whole accounting is shown instead, and it includes the failure rules.
    if "rule" not in report:
        contract["failure_rules"] = []
    # Up to 0.6.0, a gap could cost no more than its own length.
    for line in report["uptime"]:
        line.setdefault("possible_gap_seconds", length(line.get("gaps", ())))
        # Up to 0.7.0, a line had no most downtime, and its verdict went by the share that was watched.
        line.setdefault("most_downtime_seconds", line["downtime_seconds"])
        line.setdefault("is_unknown_decisive", line.get("is_unread_decisive", False))
    return report
