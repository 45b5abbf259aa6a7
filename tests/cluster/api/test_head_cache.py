"""The cache of request heads agrees with the parser or defers to it."""

import httptools
import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from cluster.api.head_cache import KnownHeads

BODY = b'{"TableName": "orders"}'
HEAD = {
    "Host": "127.0.0.1:8000",
    "X-Amz-Target": "DynamoDB_20120810.GetItem",
    "Content-Type": "application/x-amz-json-1.0",
    "User-Agent": "Boto3/1.40",
    "X-Amz-Date": "20261217T060000Z",
    "Authorization": "AWS4-HMAC-SHA256 Credential=a/b, SignedHeaders=host, Signature=00ff",
    "amz-sdk-invocation-id": "6cbe2ec1",
    "Content-Length": str(len(BODY)),
}


def request(body=BODY, **changes):
    """The bytes of a request; underscores in the names of ``changes`` are hyphens."""
    head = HEAD | {name.replace("_", "-"): value for name, value in changes.items()}
    return "\r\n".join(["POST / HTTP/1.1", *(f"{n}: {v}" for n, v in head.items()), "", ""]).encode("latin-1") + body


class Parsed:
    """What llhttp makes of bytes: requests as (headers, body)."""

    def __init__(self, data):
        self.whole, self._headers, self._body = [], {}, b""
        parser = httptools.HttpRequestParser(self)
        try:
            parser.feed_data(data)
        except httptools.HttpParserError, httptools.HttpParserUpgrade:
            self.whole = []

    def on_header(self, name, value):
        """Several of a name are joined."""
        key, text = name.decode("latin-1").lower(), value.decode("latin-1")
        self._headers[key] = f"{self._headers[key]},{text}" if key in self._headers else text

    def on_body(self, body):
        """A piece."""
        self._body += body

    def on_message_complete(self):
        """A whole request."""
        self.whole.append((self._headers, self._body))
        self._headers, self._body = {}, b""


def known():
    """The first request's head, as a connection remembers it."""
    ((headers, _),) = Parsed(request()).whole
    head = KnownHeads().learn(request(), headers)
    assert head is not None
    return head


def test_the_next_request_of_a_client_needs_no_parser():
    """Another date, signature, operation, id and body are what differs, and are found."""
    body = b'{"TableName": "others", "Key": {}}'
    data = request(
        body, X_Amz_Date="20261217T060001Z", Authorization="AWS4-HMAC-SHA256 Signature=11", Content_Length=str(len(body)),
        X_Amz_Target="DynamoDB_20120810.PutItem", amz_sdk_invocation_id="7",
    )  # fmt: skip
    assert [known().read(data)] == Parsed(data).whole


def test_clients_that_are_alike_share_a_head():
    """Connections of one program share one cache entry, and another program's get their own."""
    heads = KnownHeads()
    datas = [request(), request(amz_sdk_invocation_id="8"), request(User_Agent="aws-sdk-js")]
    first, second, third = (heads.learn(data, Parsed(data).whole[0][0]) for data in datas)
    assert first is second
    assert first is not third
    assert first.read(datas[2]) is None


def test_requests_with_special_http_semantics_go_to_the_parser():
    """The cases are Connection: close, chunks, a pipelined request, half a request and another host."""
    head = known()
    assert head.read(request(Host="elsewhere")) is None
    assert head.read(request(Connection="close")) is None
    assert head.read(request() + request()) is None
    assert head.read(request()[:-1]) is None
    assert head.read(request()[:50]) is None
    for name in ("Connection", "Transfer-Encoding", "Expect"):
        data = request(**{name: "x"})
        assert KnownHeads().learn(data, {n.lower(): v for n, v in (HEAD | {name: "x"}).items()}) is None


@pytest.mark.slow
@settings(max_examples=500)
@example([(b"Signature=00ff", b"Signature=00\r\nx: y")])
@example([(b"6cbe2ec1", b"6cbe\n2ec1")])
@example([(b"6cbe2ec1", b" 6cbe2ec1 ")])
@given(
    st.lists(
        st.tuples(
            st.sampled_from([b"00ff", b"6cbe2ec1", b"20261217", b"GetItem", b": ", b"\r\n", b"Content-Length", b"23", b"POST"]),
            st.binary(max_size=4) | st.sampled_from([b"\r\n", b"\n", b"\r", b" ", b"\t", b"\0", b"\x7f", b"\xe9", b"023", b"+23", b":"]),
        ),
        min_size=1, max_size=3,
    )
)  # fmt: skip
def test_the_cache_never_disagrees_with_the_parser(changes):
    """However the bytes are changed, a request that the cache accepts is read identically by the parser."""
    data = request()
    for old, new in changes:
        data = data.replace(old, new, 1)
    read = known().read(data)
    assert read is None or [read] == Parsed(data).whole
