"""The response parser, compared with curl, and its limits."""

import asyncio
import subprocess
import time

import pytest

from canary.client.connection import connect
from canary.client.response import MAX_BODY_BYTES, MAX_HEADER_BYTES, MalformedHttp, Response, ResponseParser
from tests.canary.kinds.connecting import OK, attempts, check_of, read_head, reason, serving
from tests.dashboards.peers import program

STATUS = b"HTTP/1.1 200 OK\r\n"
REST = b"Content-Length: 2\r\n\r\nok"
CHUNKED = STATUS + b"Transfer-Encoding: chunked\r\n\r\n"
ACCEPTED = {
    "control character": STATUS + b"Set-Cookie: a=b\x01\x7f\xffc\r\n" + REST,
    "bare line feeds": b"HTTP/1.1 200 OK\nContent-Length: 2\n\nok",
    "mixed line ends": STATUS + b"A: b\nContent-Length: 2\n\r\nok",
    "folded header": STATUS + b"A: b\r\n  c\r\n\td\r\n" + REST,
    "odd names": STATUS + b"A b : c\r\n(x): y\r\nEmpty:\r\n" + REST,
    "many headers": STATUS + b"".join(b"X-%d: y\r\n" % n for n in range(300)) + REST,
    "long header": STATUS + b"Content-Security-Policy: " + b"x" * 20_000 + b"\r\n" + REST,
    "informational": b"HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n" + OK,
    "no reason phrase": b"HTTP/1.1 200\r\n" + REST,
    "HTTP/2 in the status line": b"HTTP/2 200\r\n" + REST,
    "HTTP/1.0 until the close": b"HTTP/1.0 200 OK\r\n\r\nok",
    "no blank line": STATUS + b"A: b\r\n",
    "length twice": STATUS + b"Content-Length: 2\r\n" + REST,
    "length as a list": STATUS + b"Content-Length: 2, 2\r\n\r\nok",
    "more than its length": OK + b"\r\nsurplus",
    "chunks": CHUNKED + b"1\r\no\r\n01;a=b\r\nk\r\n0\r\nTrailer: x\r\n\r\n",
    "chunks with spaces and line feeds": CHUNKED + b"2  \nok\n0\n\n",
    "chunks and a length": STATUS + b"Content-Length: 9\r\nTransfer-Encoding: Chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
    "identity": STATUS + b"Transfer-Encoding: identity\r\n" + REST,
    "204 with a length": b"HTTP/1.1 204 No Content\r\nContent-Length: 5\r\n\r\n",
    "304 with chunks": b"HTTP/1.1 304 Not Modified\r\nTransfer-Encoding: chunked\r\n\r\n",
    "unusual status": b"HTTP/1.1 999 Denied\r\n" + REST,
    "upgrade on offer": STATUS + b"Upgrade: h2\r\nConnection: Upgrade\r\n" + REST,
}
REFUSED = {
    "another protocol": b"SSH-2.0-OpenSSH_9.2\r\n",
    "nothing": b"",
    "no status": b"HTTP/1.1 OK\r\n" + REST,
    "no colon": STATUS + b"garbage\r\n" + REST,
    "null byte": STATUS + b"A: b\0c\r\n" + REST,
    "negative length": STATUS + b"Content-Length: -2\r\n\r\nok",
    "short body": OK[:-1],
    "no last chunk": CHUNKED + b"2\r\nok\r\n",
    "no chunk size": CHUNKED + b"ok\r\n0\r\n\r\n",
}


def parse(wire: bytes, size: int = 1 << 30, *, head: bool = False) -> Response | None:
    """Feed the bytes in pieces of ``size``, and then close the connection."""
    parser = ResponseParser(head)
    try:
        for start in range(0, len(wire), size):
            if response := parser.feed(wire[start : start + size]):
                return response
        return parser.finish()
    except MalformedHttp:
        return None


@pytest.mark.peer
@pytest.mark.parametrize("name", ACCEPTED | REFUSED)
def test_a_response_is_read_as_curl_reads_it(name):
    wire = (ACCEPTED | REFUSED)[name]
    with serving(lambda sock: (read_head(sock), sock.sendall(wire))) as port:
        command = [program("curl"), "-qs", "--noproxy", "*", "-w", "%{http_code}", f"http://127.0.0.1:{port}/"]
        curl = subprocess.run(command, capture_output=True, check=False)
    response = parse(wire)
    assert (response and b"%b%d" % (response.body, response.status)) == (None if curl.returncode else curl.stdout)


@pytest.mark.parametrize("name", ACCEPTED | REFUSED)
def test_the_result_does_not_depend_on_how_the_bytes_arrive(name):
    wire = (ACCEPTED | REFUSED)[name]
    assert (parse(wire) is not None) == (name in ACCEPTED)
    assert [parse(wire, size) for size in (1, 2, 7)] == [parse(wire)] * 3


def test_repeated_headers_are_joined_and_each_line_is_kept():
    cookies = ["a=1; Expires=Wed, 21 Oct 2099 07:28:00 GMT", "b=2"]
    lines = [
        *(f"Set-Cookie: {cookie}" for cookie in cookies),
        "Vary: a",
        "vary: b,\r\n c",
        "X-Version: 7",
        "X-Version: 7",
    ]
    response = parse(STATUS + "".join(f"{line}\r\n" for line in lines).encode() + REST)
    assert (response.headers["vary"], response.headers["x-version"]) == ("a, b, c", "7")
    assert response.repeated_headers["set-cookie"] == cookies


@pytest.mark.parametrize(
    ("wire", "head", "keep_alive"),
    [
        (OK, False, True),
        (OK[:-2], True, True),
        (OK, True, False),
        (OK + b"x", False, False),
        (CHUNKED + b"0\r\n\r\n", False, True),
        (CHUNKED, True, True),
        (b"HTTP/1.0 200 OK\r\n" + REST, False, False),
        (b"HTTP/1.0 200 OK\r\nConnection: Keep-Alive\r\n" + REST, False, True),
        (STATUS + b"Connection: close\r\n" + REST, False, False),
        (b"HTTP/1.1 101 Switching Protocols\r\n\r\n", False, False),
    ],
)
def test_a_connection_is_reused_only_after_a_response_that_ends_cleanly(wire, head, keep_alive):
    parser = ResponseParser(head)
    assert parser.feed(wire) is not None
    assert parser.keep_alive == keep_alive


@pytest.mark.parametrize(
    ("start", "repeated"),
    [
        (STATUS, b"A: b\r\n"),
        (b"", b"HTTP/1.1 100 Continue\r\n\r\n"),
        (CHUNKED, b"0"),
        (CHUNKED + b"0\r\n", b"Trailer: x\r\n"),
    ],
)
def test_endless_headers_are_refused(start, repeated):
    def feed_all(parser, data):
        while parser.feed(data) is None and parser.is_behind:
            data = b""

    with pytest.raises(MalformedHttp):
        feed_all(ResponseParser(False), start + repeated * (2 * MAX_HEADER_BYTES // len(repeated)))


@pytest.mark.parametrize(
    "start", [STATUS + b"\r\n", STATUS + b"Content-Length: 99999999999\r\n\r\n", CHUNKED + b"ffffffffff\r\n"]
)
def test_a_huge_body_is_cut_off(start):
    response = parse(start + bytes(2 * MAX_BODY_BYTES), 65536)
    assert MAX_BODY_BYTES < len(response.body) <= MAX_BODY_BYTES + 65536


def dripping(start: bytes, piece: bytes):
    def handle(sock):
        read_head(sock)
        sock.sendall(start)
        while True:
            sock.sendall(piece)
            time.sleep(0.02)

    return handle


@pytest.mark.parametrize(("start", "piece"), [(CHUNKED, b"1\r\nx\r\n"), (STATUS + b"\r\n", b"x")])
async def test_an_endless_body_ends_when_it_is_enough(start, piece):
    async def is_enough(part):
        return len(part.body) > 9

    with serving(dripping(start, piece)) as port:
        connection = await connect(asyncio.get_running_loop(), "127.0.0.1", port)
        response = await connection.request(b"GET / HTTP/1.1\r\n\r\n", is_enough)
    assert response.body.startswith(b"x" * 10)
    assert not connection.usable


@pytest.mark.parametrize("start", [STATUS, STATUS + b"Content-Length: 99999\r\n\r\n"])
async def test_a_slow_drip_ends_at_the_deadline(start):
    with serving(dripping(start, b"x")) as port:
        (trace,) = await attempts(check_of(f"http://127.0.0.1:{port}/"), seconds=0.3)
    assert trace.verdict.outcome == "timeout"


@pytest.mark.parametrize(
    ("method", "last_words", "second"),
    [("GET", b"", "ok"), ("POST", b"", "connection_closed"), ("GET", OK[:-1], "connection_closed")],
)
async def test_only_an_unanswered_idempotent_request_is_resent_after_a_pooled_connection_closes(
    method, last_words, second
):
    def handle(sock):
        for response in (OK, last_words):
            read_head(sock)
            sock.sendall(response)

    with serving(handle) as port:
        traces = await attempts(check_of(f"http://127.0.0.1:{port}/", method=method, pooled=True), 2)
    assert [reason(trace) for trace in traces] == ["ok", second]
