"""The work on the largest body is done in short pieces."""

import asyncio
import gzip
import os
from time import thread_time

import pytest
import uvloop
from hypothesis import given
from hypothesis import strategies as st

from canary.client.response import MAX_BODY_BYTES
from canary.kinds.command import quote_end
from canary.web.charset import decode_body
from canary.web.content_coding import decompress
from canary.web.expectations import Quoted
from tests.canary.kinds.connecting import attempts, check_of, issue, over_tls, read_head, reason, serving


@pytest.mark.slow
@given(
    st.lists(st.tuples(st.sampled_from([0, 1, 8150, 20_000]), st.integers(0, 2)), max_size=3), st.integers(0, 50_000)
)
def test_gzip_is_read_as_the_standard_library_reads_it(members, limit):
    body = b"".join(gzip.compress(os.urandom(size)) + b"\0" * padding for size, padding in members)
    assert decompress(body, "gzip", limit) == gzip.decompress(body)[: limit + 1]


@pytest.mark.parametrize("body", [b"plain", gzip.compress(b"a")[:-1], gzip.compress(b"a") + b"more"], ids=len)
def test_damaged_gzip_is_refused(body):
    with pytest.raises(ValueError, match="not gzip"):
        decompress(body, "gzip", 100)


@pytest.mark.parametrize(
    "work",
    [
        lambda: decompress(gzip.compress(b"a") + bytes(MAX_BODY_BYTES), "gzip", 100),
        lambda: decode_body(b"\xff-" + b"a" * 65_000, "text/html; charset=punycode"),
        lambda: Quoted({"data": [[[1.5] * 100] * 100] * 100}).masked([]),
        lambda: quote_end("://é".encode() * 3200, []),
    ],
)
def test_odd_content_takes_little_time(work):
    began = thread_time()
    work()
    assert thread_time() - began < 0.1


@pytest.mark.slow
@pytest.mark.parametrize("scheme", ["http", "https"])
def test_tiny_chunks_are_decoded_in_pieces_even_after_the_server_has_closed(scheme, tmp_path):
    def respond(sock):
        read_head(sock)
        chunks = b"1\r\na\r\n" * 200_000 + b"3\r\nend\r\n0\r\n\r\n"
        sock.sendall(b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + chunks)
        if scheme == "https":
            sock.unwrap()

    async def watch(check):
        task, longest = asyncio.create_task(attempts(check)), 0
        while not task.done():
            began = thread_time()
            await asyncio.sleep(0.001)
            longest = max(longest, thread_time() - began)
        return task.result()[0], longest

    handle = over_tls(issue(tmp_path, "it").server_context(), respond) if scheme == "https" else respond
    with serving(handle) as port:
        trace, longest = uvloop.run(watch(check_of(f"{scheme}://127.0.0.1:{port}", lacks="b", verify=False)))
    assert (reason(trace), len(trace.body)) == ("ok", 200_003)
    assert longest < 0.15
