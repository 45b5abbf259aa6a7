"""Pack a customer's report, so that a thousand fit in memory and years of them in the database (pure)."""

from dataclasses import replace

import msgspec

from cfa.migrations.readers.sent_reports import in_todays_shape, json_as_sent
from cfa.reports.model.public_fields import from_document, to_document
from cfa.reports.model.report import Report
from fivenines_core.wire.api_customers import CustomerRow, SentVersion
from fivenines_core.wire.compression import compress


class Draft(msgspec.Struct, frozen=True):
    """A customer's present figures for one period, and the packed report that has them."""

    row: CustomerRow
    document: bytes


def pack(report: Report) -> bytes:
    """Return a report as compressed JSON."""
    return compress(msgspec.json.encode(to_document(report)))


def unpack(document: bytes) -> Report:
    """Return the report that was packed."""
    return from_document(in_todays_shape(document))


def as_json(document: bytes) -> bytes:
    """Return a packed report as a JSON file."""
    return msgspec.json.format(json_as_sent(document), indent=2) + b"\n"


def as_correction(document: bytes, version: int, corrected: SentVersion) -> bytes:
    """Return a report with the mark that it replaces an earlier one."""
    report = unpack(document)
    assert report.contract is not None
    contract = replace(report.contract, version=version, replaces=corrected.released_at, replaced_lines=corrected.lines)
    return pack(replace(report, contract=contract))
