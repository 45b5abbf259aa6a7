"""The history in a bucket: a real server of S3's protocol, the same files, the same answers, the same audit."""

import os
import random
from collections.abc import Iterator

import boto3
import pytest

from collector.audit.report import Audit
from collector.history.audit import audit_history
from collector.history.reading import History
from collector.history.storage import open_storage
from collector.ledger.file import HistoryUnavailable
from tests.collector.history.history_samples import DAY, GrowingHistory
from tests.collector.history.totals import expected, sums_of
from tests.s3_server import s3_server

HOST = "127.77.9.2"
KEYS = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "test", "AWS_DEFAULT_REGION": "us-east-1"}


@pytest.fixture(scope="module")
def s3_url() -> Iterator[str]:
    """A server that speaks S3's protocol, on a port of its own."""
    with s3_server(HOST) as url:
        yield url


@pytest.fixture
def bucket(s3_url: str, monkeypatch: pytest.MonkeyPatch) -> str:
    for name, value in KEYS.items():
        monkeypatch.setenv(name, value)
    name = f"history-{random.Random(os.urandom(8)).randrange(10**9)}"
    boto3.client("s3", endpoint_url=s3_url).create_bucket(Bucket=name)
    return name


@pytest.mark.slow
def test_a_history_lives_in_a_bucket(s3_url: str, bucket: str) -> None:
    """Written, read by another process's catalogue, audited; damage and loss are found there as well."""
    address = f"s3://{bucket}/ledger/history"
    written = GrowingHistory(address, endpoint_url=s3_url)
    known = written.hours(range(DAY, DAY + 7200, 300), random.Random(1))
    history = History(open_storage(address, endpoint_url=s3_url))
    history.refresh()
    now = {start: (1, rows) for start, rows in known.items()}
    for kind in ("tables", "cells"):
        assert sums_of(history.totals(kind, DAY, DAY + 86400)) == expected(kind, now)
    names, table = history.read_interval("abc123", DAY, 1)
    assert len(names) == len({number for number, _ in known[DAY]})
    assert table.shape[1] == len(known[DAY])
    audit = Audit()
    audit_history(history.storage, audit)
    assert (audit.findings, audit.checked["manifests"]) == ([], 2)
    paths = history.storage.list()
    damaged = next(path for path in paths if path.startswith("intervals/"))
    history.storage.write(damaged, history.storage.read(damaged)[:-1])
    missing = next(path for path in paths if path.startswith("hourly/cells"))
    history.storage.delete(missing)
    audit = Audit()
    audit_history(history.storage, audit)
    assert {(one.kind, one.place) for one in audit.findings} == {("damaged_file", damaged), ("file_missing", missing)}


@pytest.mark.slow
def test_a_bucket_that_is_not_there_is_an_error_with_its_name(s3_url: str, bucket: str) -> None:
    """Not an empty history."""
    storage = open_storage("s3://no-such-bucket-here/x", endpoint_url=s3_url)
    with pytest.raises(HistoryUnavailable, match="no-such-bucket-here"):
        storage.write("manifests/a.json", b"{}")
    with pytest.raises(ValueError, match="s3://BUCKET"):
        open_storage("ftp://somewhere")
