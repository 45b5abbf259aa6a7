"""Polling a running instance over HTTP."""

import json
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

TIMEOUT_SECONDS = 180.0


def eventually(holds: Callable[[], Any], otherwise: Callable[[], object], seconds: float = TIMEOUT_SECONDS) -> Any:
    """What ``holds`` returns once it is true; a slow machine is waited for."""
    until = time.monotonic() + seconds
    while not (found := holds()):
        assert time.monotonic() < until, otherwise()
        time.sleep(0.2)
    return found


def _query(folder: Path, written: dict[str, Any], path: str) -> Any:
    """Return the collector's response to a request with the read token."""
    token = (folder / ".fivenines/secrets/collector_token").read_text(encoding="utf-8").strip()
    url = f"http://127.0.0.1:{written['collector']['port']}{path}"
    with urlopen(Request(url, headers={"Authorization": f"Bearer {token}"}), timeout=60) as answer:
        return json.load(answer)


def _counted(folder: Path, written: dict[str, Any], total: int) -> dict[str, dict[str, int]]:
    """The ledger's sums by part; nothing until there are so many requests."""
    rows = _query(folder, written, f"/v1/intervals?start={time.time() - 3600}&end={time.time() + 600}&by=table")
    found: dict[str, Counter[str]] = {}  # a run may span two intervals
    for row in rows:
        found.setdefault(row["series"]["table"], Counter()).update({key: n for key, n in row["counts"].items() if n})
    return found if sum(n for counts in found.values() for n in counts.values()) >= total else {}
