"""Tell a scanner's 503 from an outage in HAProxy's log (pure).

HAProxy answers a request that matches no backend with 503, and logs its frontend as the backend. A ``listen`` section
without servers looks the same, and so does a customer's host whose rule was lost. But those have been served before.
"""

import zlib

import numpy as np
from numpy.typing import NDArray

from collector.logs.labels import as_label
from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.log_format import BACKEND, FRONTEND, HOST, SERVER, STATUS
from collector.logs.verdicts import Verdict

FIELDS = (FRONTEND, BACKEND, SERVER, HOST, STATUS)
SERVED_MAX = 50_000
"""With more names than this, it is no longer known which were served, so every 503 counts."""
_NO_SERVER = "<NOSRV>"


class Backends:
    """``served`` has a checksum for each backend and each host for which a server has given a good response."""

    def __init__(self) -> None:
        self.served: set[int] = set()

    def judge(self, lines: ParsedLines) -> NDArray[np.int64]:
        """Learn from some lines, and return the verdict that each gets if its status is that of a failure."""
        if not lines.has(FRONTEND):
            return np.full(len(lines), Verdict.FAILED)
        ways, indexes = lines.combinations(FIELDS)
        for _, backend, server, host, status in ways:
            # HAProxy's own redirects and statistics have a name in angle brackets, and are served to anybody.
            if status.startswith(("1", "2", "3")) and not server.startswith("<") and len(self.served) < SERVED_MAX:
                self.served |= _checksums(backend, host)
        return np.array([self._verdict(*way) for way in ways])[indexes]

    def _verdict(self, frontend: str, backend: str, server: str, host: str, status: str) -> Verdict:
        # HAProxy appends "~" to the frontend's name if the connection uses TLS.
        if (backend, server, status) != (frontend.removesuffix("~"), _NO_SERVER, "503"):
            return Verdict.FAILED
        is_listen_section = _checksums(backend, host="") <= self.served
        if is_listen_section or len(self.served) >= SERVED_MAX:
            return Verdict.FAILED
        return Verdict.NO_BACKEND if self.served.isdisjoint(_checksums(backend, host)) else Verdict.LOST_ROUTE


def _checksums(backend: str, host: str) -> set[int]:
    # The slash keeps a backend apart from a host of the same name.
    return {zlib.crc32(name.encode()) for name in (f"{backend}/", as_label(HOST, host)) if name}
