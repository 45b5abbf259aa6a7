"""Write and read the end of a certificate in a warning's ``detail``, which is all that an incident keeps of it (pure)."""

import re
from datetime import UTC, datetime

_END = re.compile(r"ends at (\d{4}-\d\d-\d\d \d\d:\d\d) UTC")


def end_detail(end: float) -> str:
    """Return the beginning of the warning's detail. Such details sort by time."""
    return f"ends at {datetime.fromtimestamp(end, UTC):%Y-%m-%d %H:%M} UTC"


def parse_end(detail: str) -> datetime | None:
    """Return the minute that a detail names, or None for any other text."""
    match = _END.match(detail)
    return datetime.fromisoformat(f"{match[1]}Z") if match else None
