"""Skip HTTP parsing for a request whose *head*, its request line and headers, resembles an earlier one (pure).

A client's requests differ in only a few header values, such as the date and the signature. After the parser has read
the first request, its head becomes a regular expression with a group for each of those values. Matching a later request
against it costs a fifth of parsing.
"""

import re
from dataclasses import dataclass

_END = b"\r\n\r\n"
_VARIES = frozenset(
    ("authorization", "x-amz-date", "x-amz-target", "amz-sdk-invocation-id", "amz-sdk-request", "content-length")
)
_CHANGES_THE_CONNECTION = frozenset(("connection", "expect", "transfer-encoding", "upgrade"))
"""Headers that affect the connection itself. A request with one of them always goes through the parser."""
MAX_HEAD_BYTES = 4096
MAX_BODY_BYTES = 64 * 1024
MAX_HEADS = 64


_VALUE = rb"([!-~][ -~]*+)(?<! )"
"""A value that a parser would take as it is: printable ASCII without spaces around it."""


@dataclass(frozen=True, slots=True)
class KnownHead:
    """A pattern for similar heads. ``varies`` names the header in each group; ``headers`` are the first request's."""

    pattern: re.Pattern[str]
    varies: tuple[str, ...]
    headers: dict[str, str]

    def read(self, data: bytes) -> tuple[dict[str, str], bytes] | None:
        """Return the headers and body if ``data`` is exactly one whole request that matches, or else None."""
        found = self.pattern.match(data[:MAX_HEAD_BYTES].decode("latin-1"))
        if found is None:
            return None
        headers = self.headers.copy()
        for number, name in enumerate(self.varies, 1):
            headers[name] = found[number]
        body = data[found.end() :]
        return (headers, body) if headers["content-length"] == str(len(body)) else None


class KnownHeads:
    """A cache of patterns, so that connections with similar heads share one."""

    def __init__(self) -> None:
        self._heads: dict[tuple[bytes, ...], KnownHead] = {}

    def learn(self, data: bytes, headers: dict[str, str]) -> KnownHead | None:
        """Return the pattern for the request ``data``, which was parsed as ``headers``.

        Return None if it is *unusual*: anything but one small, complete ``POST /`` with plainly formatted headers.
        """
        read = _constant_parts(data, headers)
        if read is None:
            return None
        parts, varies = read
        known = self._heads.get(parts)
        if known is None:
            if len(self._heads) >= MAX_HEADS:
                self._heads.clear()
            pattern = _VALUE.join(map(re.escape, parts))
            known = self._heads[parts] = KnownHead(re.compile(pattern.decode("latin-1")), varies, headers)
        return known


def _constant_parts(data: bytes, headers: dict[str, str]) -> tuple[tuple[bytes, ...], tuple[str, ...]] | None:
    """Return the head's fixed pieces and the names of the varying headers between them, or None if it is unusual."""
    end = data.find(_END, 0, MAX_HEAD_BYTES)
    lines = data[:end].split(b"\r\n")
    # A repeated header has several lines but one entry in ``headers``, so comparing the counts rules it out.
    if end < 0 or lines[0] != b"POST / HTTP/1.1" or len(lines) != len(headers) + 1:
        return None
    parts, varies = [lines[0]], []
    for line in lines[1:]:
        name, _, value = line.partition(b": ")
        key = name.decode("latin-1").lower()
        # The pattern takes values literally, so it cannot stand in for the parser where that changed a value.
        if headers.get(key) != value.decode("latin-1") or key in _CHANGES_THE_CONNECTION:
            return None
        if key in _VARIES:
            varies.append(key)
            parts[-1] += b"\r\n" + name + b": "
            parts.append(b"")
        else:
            parts[-1] += b"\r\n" + line
    parts[-1] += _END
    body = data[end + len(_END) :]
    usual = headers.get("content-length") == str(len(body)) and len(body) <= MAX_BODY_BYTES
    return (tuple(parts), tuple(varies)) if usual else None
