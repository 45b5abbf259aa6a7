"""What an upload and a download send to a store that is not AWS."""

import asyncio
import os

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from fivenines_core.io.buckets import connect_to_bucket

SETTINGS = ("AWS_REQUEST_CHECKSUM_CALCULATION", "AWS_RESPONSE_CHECKSUM_VALIDATION")
UPLOAD_BEGUN = "<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"
UPLOAD_DONE = "<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>"


@pytest.fixture(autouse=True)
def environment(monkeypatch):
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_EC2_METADATA_DISABLED", *SETTINGS):
        monkeypatch.setenv(name, "true")
    for name in ("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_S3", *SETTINGS):
        monkeypatch.delenv(name, raising=False)


async def checksum_headers(size):
    """Upload so many bytes and read them back. Return the names of the headers that belong to AWS' newer checksums."""
    names = set()

    async def store(request):
        names.update(map(str.lower, request.headers))
        if request.headers.get("Expect"):
            await request.writer.write(b"HTTP/1.1 100 Continue\r\n\r\n")
        await request.content.read()
        if request.method in ("HEAD", "GET"):
            return web.Response(body=bytes(size))
        answers = {"POST": UPLOAD_BEGUN if "uploads" in request.query else UPLOAD_DONE}
        return web.Response(text=answers.get(request.method), headers={"ETag": '"1"'})

    def upload_and_read(url):
        bucket = connect_to_bucket("s3://vault", url)
        with bucket.open_output_stream("vault/backup") as stream:
            stream.write(bytes(size))
        with bucket.open_input_file("vault/backup") as stream:
            assert stream.read() == bytes(size)

    async with RawTestServer(store) as server:
        await asyncio.to_thread(upload_and_read, str(server.make_url("")))
    return {name for name in names if "checksum" in name or name == "x-amz-trailer"}


@pytest.mark.parametrize("size", [100, 11 << 20], ids=["one part", "several parts"])
async def test_another_store_gets_none_of_the_newer_checksums(size):
    assert await checksum_headers(size) == set()


@pytest.mark.parametrize("setting", SETTINGS)
def test_the_users_own_choice_is_kept(monkeypatch, setting):
    monkeypatch.setenv(setting, "when_supported")
    connect_to_bucket("s3://vault", "http://127.0.0.1:9")
    assert os.environ[setting] == "when_supported"


def test_aws_keeps_its_default():
    connect_to_bucket("s3://vault", region="eu-west-1")
    assert os.environ.keys().isdisjoint(SETTINGS)
