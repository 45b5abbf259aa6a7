"""Compression, CORS and signatures in the query string, signed by botocore."""

import contextlib
import gzip
import http.client
import json
import zlib

import pytest
from botocore.auth import SigV4Auth, SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from tests.cluster.api.front_world import ACCESS_KEY_ID, SECRET, create, serving

SCOPE = (Credentials(ACCESS_KEY_ID, SECRET), "dynamodb", "eu-north-1")
ITEM = {"pk": {"S": "a"}, "v": {"S": "x" * 5000}}
GET = b'{"TableName": "things", "Key": {"pk": {"S": "a"}}}'
GZIP = {"Content-Encoding": "gzip"}
ORIGIN = {"Origin": "https://example.com"}


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    with serving(tmp_path_factory.mktemp("front")) as served:
        client = served.client()
        create(client, "things", sort=None)
        client.put_item(TableName="things", Item=ITEM)
        yield served


class Presigner(SigV4QueryAuth):
    """Leaves the JSON in the body; botocore would move it to the query string."""

    def _modify_request_before_signing(self, request):
        body, request.data = request.data, b""
        super()._modify_request_before_signing(request)
        request.data = body


def signed(world, operation, body, headers=None, signer=None):
    usual = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"DynamoDB_20120810.{operation}"}
    request = AWSRequest("POST", f"{world.url()}/", usual | (headers or {}), body)
    (signer or SigV4Auth(*SCOPE)).add_auth(request)
    return request


def send(request):
    _, _, host, rest = request.url.split("/", 3)
    with contextlib.closing(http.client.HTTPConnection(host, timeout=30)) as connection:
        connection.request(request.method, f"/{rest}", request.data, dict(request.headers))
        answer = connection.getresponse()
        return answer.headers, answer.read()


@pytest.mark.slow
def test_a_compressed_request_is_served_within_the_usual_limits(world):
    """Several members are one body; a damaged body, a huge one and a huge item are refused."""
    members = gzip.compress(GET[:9]) + gzip.compress(GET[9:])
    assert json.loads(send(signed(world, "GetItem", members, GZIP))[1]) == {"Item": ITEM}
    for damaged in (GET, members[:-1], members + b"junk"):
        assert b"not complete gzip" in send(signed(world, "GetItem", damaged, GZIP))[1]
    assert b"TooLarge" in send(signed(world, "GetItem", gzip.compress(GET + b" " * 2**22), GZIP))[1]
    put = json.dumps({"TableName": "things", "Item": ITEM | {"v": {"S": "x" * 410_000}}}).encode()
    assert b"Item size" in send(signed(world, "PutItem", gzip.compress(put), GZIP))[1]


@pytest.mark.parametrize("operation", ["GetItem", "Scan"])
@pytest.mark.parametrize(("accepted", "coding"), [("br, GZIP;q=0.5", "gzip"), ("*", "gzip"), ("*, gzip; q=0", None)])
def test_an_answer_is_compressed_on_request(world, operation, accepted, coding):
    """Its checksum covers the bytes that are sent."""
    headers, body = send(signed(world, operation, GET, {"Accept-Encoding": accepted}))
    assert (headers["Content-Encoding"], int(headers["x-amz-crc32"])) == (coding, zlib.crc32(body))
    assert (gzip.decompress(body) if coding else body) == send(signed(world, operation, GET))[1]


def test_a_page_may_call_only_a_store_that_verifies_signatures(world, tmp_path):
    """The preflight allows its headers, and it may read answers and errors."""
    preflight = ORIGIN | {"Access-Control-Request-Headers": "x-amz-target"}
    assert (
        send(AWSRequest("OPTIONS", f"{world.url()}/", preflight))[0]["Access-Control-Allow-Headers"] == "x-amz-target"
    )
    for body in (GET, b"{}"):
        assert send(signed(world, "GetItem", body, ORIGIN))[0]["Access-Control-Allow-Origin"] == "*"
    with serving(tmp_path, signatures="off") as unguarded:
        assert "Access-Control-Allow-Origin" not in send(AWSRequest("OPTIONS", f"{unguarded.url()}/", preflight))[0]


def test_a_presigned_request_is_served_unchanged_until_it_expires(world, monkeypatch):
    """Its lifetime and its body are part of the signature."""
    request = signed(world, "GetItem", GET, signer=Presigner(*SCOPE, expires=3600))
    for url, body in ((request.url.replace("Expires=3600", "Expires=7200"), GET), (request.url, GET + b" ")):
        assert b"InvalidSignature" in send(AWSRequest("POST", url, request.headers, body))[1]
    for skew, expected in ((0, b'"Item"'), (3000, b'"Item"'), (3700, b"expired"), (-2000, b"not yet current")):
        monkeypatch.setattr(world.faults, "skew_seconds", skew)
        assert expected in send(request)[1]
