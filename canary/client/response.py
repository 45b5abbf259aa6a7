"""Parse one HTTP/1 response as its bytes arrive (pure).

It accepts what curl accepts, because a site that works for its users is healthy. The parsers of servers and proxies,
such as llhttp, are stricter on purpose: they guard against request smuggling, which cannot affect a probe.
"""

import re
from functools import lru_cache

import msgspec

MAX_BODY_BYTES = 1024 * 1024
MAX_HEADER_BYTES = 300 * 1024
"""curl's limit. Informational responses and trailers count towards it."""
MAX_CHUNK_LINE_BYTES = 16 * 1024
CHUNK_LINES_PER_FEED = 1000
"""Limits one call to about a millisecond. A large body in tiny chunks would otherwise stall all probes for seconds."""

_HEAD_END = re.compile(rb"\n\r?\n")
_STATUS_LINE = re.compile(r"HTTP/(\d(?:\.\d)?)[ \t]+([1-9]\d\d)(?!\d)", re.IGNORECASE)
_FOLD = re.compile(r"\r?\n[ \t]+")
_LENGTH = re.compile(r"\+?([0-9]{1,30})")
_CHUNK_SIZE = re.compile(rb"[0-9A-Fa-f]{1,16}(?![0-9A-Fa-f])")


class MalformedHttp(Exception):
    """The response is not HTTP, or its headers are too large."""


class Response(msgspec.Struct, gc=False):
    """An HTTP response. ``body`` is cut off shortly after ``MAX_BODY_BYTES``.

    ``headers`` has lower-case names, and joins the distinct values of a repeated header by commas. ``repeated_headers``
    has each line of such a header.
    """

    status: int
    headers: dict[str, str]
    repeated_headers: dict[str, list[str]] | None = None
    body: bytes = b""


class ResponseParser:
    """Parses the response to one request. ``keep_alive`` becomes True if the connection can carry another request."""

    __slots__ = (
        "_body",
        "_chunks",
        "_head",
        "_header_bytes",
        "_is_head_request",
        "_length",
        "_max_body_bytes",
        "_pending",
        "keep_alive",
    )

    def __init__(self, is_head_request: bool, max_body_bytes: int = MAX_BODY_BYTES) -> None:
        self._max_body_bytes = max_body_bytes
        self._is_head_request = is_head_request
        self._pending = b""
        self._header_bytes = 0
        self._head: Response | None = None
        self._length: int | None = None
        self._chunks: _ChunkDecoder | None = None
        self._body = bytearray()
        self.keep_alive = False

    @property
    def has_begun(self) -> bool:
        """True if any part of a response has arrived."""
        return bool(self._header_bytes or self._pending)

    @property
    def is_behind(self) -> bool:
        """True if data is left to decode, so that :meth:`feed` must be called again even if no more arrives."""
        return self._chunks is not None and self._chunks.is_behind

    def feed(self, data: bytes) -> Response | None:
        """Return the response once it is complete, or its body is too large. Raises :class:`MalformedHttp`."""
        if self._head is None:
            data = self._read_head(data)
        response = self._head
        if response is None:
            return None
        body, length = self._body, self._length
        # ``surplus`` is the number of bytes after the end of the body, or None if the body has not ended.
        if self._chunks is not None:
            surplus = self._chunks.decode(data, body)
        elif len(data) == length and not body:  # the whole body has arrived in one piece, so it need not be copied
            response.body = data
            return response
        else:
            body += data
            surplus = len(body) - length if length is not None and len(body) >= length else None
        if surplus is None and len(body) <= self._max_body_bytes:
            return None
        # Stray bytes, or the rest of a body that was cut off, would be taken for the next response.
        self.keep_alive &= surplus == 0
        response.body = bytes(body[:length])
        return response

    def finish(self) -> Response | None:
        """Return the response if the end of the connection completes it (RFC 9112, section 6.3)."""
        # Accept headers that end with the connection instead of with a blank line.
        if self._head is None and self._pending.endswith(b"\n") and (response := self.feed(b"\n")):
            return response
        return None if self._chunks else self.open_ended()

    def open_ended(self) -> Response | None:
        """Return the response so far, if its headers are complete and do not say how long its body is."""
        if self._head is None or self._length is not None:
            return None
        return msgspec.structs.replace(self._head, body=bytes(self._body))

    def _read_head(self, data: bytes) -> bytes:
        """Consume the status line and headers, skipping informational responses, and return what follows them."""
        # The blank line that ends the headers may begin in the last two bytes that were already searched.
        searched = len(self._pending) - 2
        data = (self._pending + data).lstrip(b"\r\n")
        while end := _HEAD_END.search(data, searched):
            self._header_bytes += end.end()
            if self._header_bytes > MAX_HEADER_BYTES:
                raise MalformedHttp("the headers are too large")
            response, is_http_1_0 = _parse_head(data[: end.start()].decode("latin-1"))
            if response.status >= 200 or response.status == 101:
                self._begin_body(response, is_http_1_0)
                return data[end.end() :]
            data, searched = data[end.end() :].lstrip(b"\r\n"), 0
        if not b"HTTP/".startswith(data[:5].upper()):
            raise MalformedHttp("no HTTP status line")
        if len(data) > MAX_HEADER_BYTES:
            raise MalformedHttp("the headers are too large")
        self._pending = data
        return b""

    def _begin_body(self, response: Response, is_http_1_0: bool) -> None:
        self._head, headers = response, response.headers
        self.keep_alive = not is_http_1_0
        if "connection" in headers:
            options = headers["connection"].lower()
            self.keep_alive = (self.keep_alive or "keep-alive" in options) and "close" not in options
        if self._is_head_request or response.status in (101, 204, 304):
            self._length = 0
            self.keep_alive &= response.status != 101
        elif "transfer-encoding" in headers and "chunked" in headers["transfer-encoding"].lower():
            self._chunks = _ChunkDecoder()
        elif "content-length" in headers:
            self._length = _parse_length(headers["content-length"])


def _parse_head(text: str) -> tuple[Response, bool]:
    """Return the response without its body, and whether it is HTTP/1.0."""
    if "\0" in text:
        raise MalformedHttp("a header has a null byte")
    lines = text.split("\n")
    status, is_http_1_0 = _parse_status_line(lines.pop(0)[:32])
    headers: dict[str, str] = {}
    for line in lines:
        name, colon, value = line.partition(":")
        if not colon or line < "!":  # it begins with a space or a control character
            break
        headers[name.lower()] = value.strip(" \t\r")
    # There are fewer headers than lines if one is repeated, folded or malformed. Those need the slower parser.
    if len(headers) == len(lines):
        return Response(status, headers), is_http_1_0
    return Response(status, *_parse_irregular_headers(text)), is_http_1_0


def _parse_irregular_headers(head: str) -> tuple[dict[str, str], dict[str, list[str]]]:
    """Parse headers that may be folded or repeated. Return all of them, and the lines of the repeated ones."""
    values: dict[str, list[str]] = {}
    for line in _FOLD.sub(" ", head).split("\n")[1:]:
        name, colon, value = line.partition(":")
        if not colon:
            raise MalformedHttp("a header has no colon")
        values.setdefault(name.lower(), []).append(value.strip(" \t\r"))
    headers = {name: ", ".join(dict.fromkeys(lines)) for name, lines in values.items()}
    return headers, {name: lines for name, lines in values.items() if len(lines) > 1}


@lru_cache(maxsize=256)
def _parse_status_line(line: str) -> tuple[int, bool]:
    match = _STATUS_LINE.match(line)
    if match is None:
        raise MalformedHttp("no HTTP status line")
    return int(match[2]), match[1] == "1.0"


def _parse_length(text: str) -> int:
    """Return the value of Content-Length. Of several, the last one counts."""
    if len(text) < 20 and text.isdecimal():
        return int(text)
    match = _LENGTH.match(text.rpartition(",")[2].lstrip())
    if match is None:
        raise MalformedHttp("invalid Content-Length")
    return int(match[1])


class _ChunkDecoder:
    r"""Decodes a chunked body (RFC 9112, section 7.1), and drops its trailers.

    For example, ``5\r\nhello\r\n0\r\n\r\n`` is a size, that many bytes and a line break, then the size 0, which ends
    the chunks. Any trailers follow, up to a blank line.
    """

    def __init__(self) -> None:
        self.is_behind = False
        self._undecoded = b""
        """The bytes left over from the last call: an incomplete line, or all the rest if ``is_behind``."""
        self._remaining = 0
        """The bytes of the current chunk that have yet to be read."""
        self._expects_chunk_end = False
        """True if the next line is the line break that ends a chunk, and False if it is a chunk's size."""
        self._trailer_bytes: int | None = None
        """The size of the trailers so far. None until the final, empty chunk has been read."""

    def decode(self, data: bytes, body: bytearray) -> int | None:
        """Append the content of ``data`` to ``body``. At the body's end, return the number of bytes left over.

        Before the end, return None. ``is_behind`` then says whether it stopped at ``CHUNK_LINES_PER_FEED`` lines.
        """
        data, position, self.is_behind = self._undecoded + data, 0, False
        for _ in range(CHUNK_LINES_PER_FEED):
            if self._remaining:
                piece = data[position : position + self._remaining]
                body += piece
                position, self._remaining = position + len(piece), self._remaining - len(piece)
            end = data.find(b"\n", position)
            if end < 0:
                break
            if self._consume_line(data[position:end]):
                return len(data) - end - 1
            position = end + 1
        else:
            self.is_behind = True
        self._undecoded = data[position:]
        if len(self._undecoded) > MAX_CHUNK_LINE_BYTES and not self.is_behind:
            raise MalformedHttp("invalid chunk size")
        return None

    def _consume_line(self, line: bytes) -> bool:
        """Consume a chunk's size, the line break after a chunk, or a trailer. Return True if the body ends here."""
        if self._trailer_bytes is not None:
            self._trailer_bytes += len(line)
            if self._trailer_bytes > MAX_HEADER_BYTES:
                raise MalformedHttp("the trailers are too large")
            return line in (b"", b"\r")
        if not self._expects_chunk_end:
            size = _CHUNK_SIZE.match(line)
            if size is None:
                raise MalformedHttp("invalid chunk size")
            self._remaining = int(size[0], 16)
            self._trailer_bytes = None if self._remaining else 0
        self._expects_chunk_end = not self._expects_chunk_end
        return False
