"""HTTP client for a collector's feed (its ordered stream of results) and ledger (its stored counts) (shell)."""

import asyncio
import contextlib
import json
import ssl
from collections.abc import Callable
from pathlib import Path

import aiohttp
import msgspec

from cfa.feeds.port import FeedGap, FeedUnavailable
from fivenines_core.io.http_client import http_session, read_within
from fivenines_core.io.secret_file import bearer_header
from fivenines_core.model.part_detail import PartDetail
from fivenines_core.wire.codec import IntervalRow, UnobservedRow, WireError, decode_feed
from fivenines_core.wire.exclusion import LedgerExclusion
from fivenines_core.wire.internal_problems import INTERNAL_PROBLEMS_PATH, InternalProblem, InternalProblemKind
from fivenines_core.wire.series import FeedEntry
from fivenines_core.wire.totals import Totals

RESPONSE_TIMEOUT_SECONDS = 5.0
"""The time allowed for a response beyond the requested long-poll wait."""
LEDGER_TIMEOUT_SECONDS = 120.0
CONNECT_SECONDS = 2.0
MAX_RESPONSE_BYTES = 256 * 1024 * 1024
_COMPACT_FORMS = {"Feed-By-Part": "1", "Totals-Compact": "1"}
"""While a pair is upgraded, the other machine's collector may be of 0.7.0, which sends these forms only on request."""

_decode_internal_problems = msgspec.json.Decoder(list[InternalProblem]).decode


class CollectorClient:
    """An HTTP session with one collector; close it when done."""

    def __init__(
        self,
        url: str,
        token_file: Path | None = None,
        tls: ssl.SSLContext | None = None,
        connect_seconds: float = CONNECT_SECONDS,
    ) -> None:
        """Open the session. For https, ``tls`` defaults to the system's CAs and no client certificate."""
        self._url = url.rstrip("/")
        self._token_file = token_file
        self._connect_seconds = connect_seconds
        self._session = http_session(tls, read_bufsize=1 << 20)

    async def close(self) -> None:
        """Close the connections."""
        await self._session.close()

    async def read(self, after: int, *, limit: int, wait_seconds: float) -> list[FeedEntry]:
        """Long-poll ``GET /v1/feed`` for the next entries; raise :class:`FeedUnavailable` or :class:`FeedGap`."""
        query = {"after": str(after), "limit": str(limit), "wait": f"{wait_seconds:g}"}
        return _decode_body(
            "/v1/feed", decode_feed, await self._request("/v1/feed", query, wait_seconds + RESPONSE_TIMEOUT_SECONDS)
        )

    async def totals(self, kind: str, start: float, end: float, parts: PartDetail = "all") -> Totals:
        """Fetch the sums of the ledger intervals that begin in ``[start, end)``; raise :class:`FeedUnavailable`."""
        query = {"kind": kind, "start": f"{start:.0f}", "end": f"{end:.0f}"}
        if parts != "all":
            query["parts"] = parts
        return await self.fetch("/v1/totals", query, LEDGER_TIMEOUT_SECONDS, Totals.decode)

    async def canary_intervals(self, start: float, end: float) -> list[IntervalRow]:
        """Fetch the canaries' counts of each series and interval; raise :class:`FeedUnavailable`."""
        query = {"start": f"{start:.0f}", "end": f"{end:.0f}", "vantage": "canary"}
        return await self.fetch(
            "/v1/intervals", query, LEDGER_TIMEOUT_SECONDS, msgspec.json.Decoder(list[IntervalRow]).decode
        )

    async def unobserved(self, start: float, end: float) -> list[UnobservedRow]:
        """Fetch the probes that were skipped or gave no usable result; raise :class:`FeedUnavailable`."""
        query = {"start": f"{start:.0f}", "end": f"{end:.0f}"}
        return await self.fetch(
            "/v1/unobserved", query, LEDGER_TIMEOUT_SECONDS, msgspec.json.Decoder(list[UnobservedRow]).decode
        )

    async def excluded_times(self) -> list[LedgerExclusion]:
        """Fetch the exclusions, undone ones included; raise :class:`FeedUnavailable`."""
        body = await self._request("/v1/exclusions", {}, LEDGER_TIMEOUT_SECONDS)
        return _decode_body("/v1/exclusions", msgspec.json.Decoder(list[LedgerExclusion]).decode, body)

    async def add_exclusion(self, fields: dict[str, object]) -> None:
        """Record an exclusion, or the undoing of one; raise :class:`FeedUnavailable`."""
        await self._request("/v1/exclusions", {}, RESPONSE_TIMEOUT_SECONDS, post=fields)

    async def problems(self) -> list[InternalProblem]:
        """Fetch the collector's reports on its internal problems; raise :class:`FeedUnavailable`."""
        body = await self._request(
            INTERNAL_PROBLEMS_PATH, {"kinds": ",".join(InternalProblemKind)}, RESPONSE_TIMEOUT_SECONDS
        )
        return _decode_body(INTERNAL_PROBLEMS_PATH, _decode_internal_problems, body)

    async def fetch[T](
        self, path: str, query: dict[str, str], deadline_seconds: float, decode: Callable[[bytes], T]
    ) -> T:
        """GET ``path`` and decode the response in a thread; raise :class:`FeedUnavailable` or :class:`FeedGap`."""
        return await asyncio.to_thread(_decode_body, path, decode, await self._request(path, query, deadline_seconds))

    async def _request(
        self, path: str, query: dict[str, str], deadline_seconds: float, post: dict[str, object] | None = None
    ) -> bytes:
        try:
            headers = bearer_header(self._token_file) | _COMPACT_FORMS
            timeout = aiohttp.ClientTimeout(total=deadline_seconds, connect=self._connect_seconds)
            async with self._session.request(
                "POST" if post else "GET", self._url + path, params=query, json=post, headers=headers, timeout=timeout
            ) as response:
                body = await read_within(response, MAX_RESPONSE_BYTES)
                if body is None:
                    raise FeedUnavailable(f"the answer is larger than {MAX_RESPONSE_BYTES} bytes")
        except TimeoutError as error:
            raise FeedUnavailable(f"no answer within {deadline_seconds:g} s") from error
        except (aiohttp.ClientError, OSError) as error:
            raise FeedUnavailable(str(error) or type(error).__name__) from error
        if response.status == 410:
            raise FeedGap(_parse_oldest_cursor(body))
        if response.status not in (200, 201, 204):
            excerpt = body[:200].decode(errors="replace")
            raise FeedUnavailable(f"HTTP {response.status}: {excerpt}")
        return body


def _decode_body[T](path: str, decode: Callable[[bytes], T], body: bytes) -> T:
    try:
        return decode(body)
    except (WireError, msgspec.DecodeError, ValueError) as error:
        raise FeedUnavailable(f"{path} gave an invalid response: {error}") from error


def _parse_oldest_cursor(body: bytes) -> int:
    with contextlib.suppress(ValueError, TypeError, KeyError):
        return int(json.loads(body)["oldest"])
    raise FeedUnavailable("the collector answered HTTP 410 without naming its oldest entry")
