"""Name a customer's report in the mail's subject and in its attachments (pure)."""

import re
import unicodedata

from cfa.reports.model.report import Report
from fivenines_core.model.plain_text import shorten

MAX_NAME_CHARACTERS = 50


def subject_title(report: Report) -> str:
    """Return the words before the period in the subject, such as ``Northwind SLA report for Acme Inc.,``."""
    supplier = shorten(report.supplier, MAX_NAME_CHARACTERS)
    customer = shorten(report.title, MAX_NAME_CHARACTERS)
    title = f"{supplier} SLA report for {customer},".lstrip()
    if report.contract and report.contract.replaces is not None:
        return f"Correction: {title}"
    return title


def file_name(report: Report, file_format: str) -> str:
    """Return a name such as ``SLA-report-Acme-Inc-2026-11.pdf``, which is safe in a folder and in a header."""
    without_accents = unicodedata.normalize("NFKD", report.title).encode("ascii", "ignore").decode()
    words = ["SLA-report", *re.findall("[A-Za-z0-9]+", without_accents[:MAX_NAME_CHARACTERS]), report.period]
    if report.contract and report.contract.replaces is not None:
        words.append(f"correction-v{report.contract.version}")
    return f"{'-'.join(words)}.{file_format}"
