"""Write the statements that were made from a log, under names that are safe for any tenant (shell)."""

import hashlib
import re
from collections.abc import Sequence
from pathlib import Path

from cfa.reports.generating.files import encode
from fivenines.log_report.counted_log import Statement

MAX_NAME_CHARACTERS = 80


def safe_name(name: str) -> str:
    """Return a name for use in a file's. If it has to change, a digest keeps it apart from similar names."""
    safe = re.sub(r"[^a-z0-9._-]+", "-", name.lower())[:MAX_NAME_CHARACTERS].strip(".-")
    if safe == name:
        return name
    return f"{safe}+{hashlib.sha256(name.encode(errors='backslashreplace')).hexdigest()[:12]}"


def write_statements(
    statements: Sequence[Statement], formats: Sequence[str], folder: Path, logo_file: Path | None
) -> None:
    """Write each statement in some of the formats html, pdf, json and xlsx. Raises ``OSError``."""
    folder.mkdir(parents=True, exist_ok=True)
    for row, report in statements:
        for file_format in formats:
            content = encode(report, file_format, logo_file)
            (folder / f"SLA-report-{safe_name(row.name)}-{row.period}.{file_format}").write_bytes(content)
