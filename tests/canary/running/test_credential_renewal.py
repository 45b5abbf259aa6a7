"""A running canary reloads credentials when their files change."""

import asyncio
import shutil
import ssl
from pathlib import Path

import pytest

from canary.client.tls import reloading_context
from canary.config import CanaryConfig
from canary.config.secret_files import renewed_secret
from canary.config.transport import CollectorTlsConfig
from canary.dynamodb import credentials
from canary.dynamodb.signature import Signer
from canary.reporting.backlog import BoundBatch
from canary.reporting.transport import SendResult
from canary.reporting.transport_setup import build_transports
from collector.config import CollectorConfig
from fivenines_core.wire.codec import encode
from tests.canary.kinds.check_runs import check, run, site
from tests.canary.world import certificate
from tests.collector.api.tls_support import Authority
from tests.collector.samples import make_batch, running
from tests.ports import free_port


async def test_a_check_trusts_the_authority_that_is_in_the_file_now(tmp_path: Path) -> None:
    first, second = (certificate(tmp_path / name, days=30.0, hosts=("127.0.0.1",)) for name in ("first", "second"))
    ours = tmp_path / "ours.pem"
    shutil.copy(first[1], ours)
    async with site(first[0]) as old, site(second[0]) as new:
        settings = [check(kind="tls", host="127.0.0.1", port=one.port, ca_file=ours) for one in (old, new)]
        assert [(await run(one))[0] for one in settings] == ["", "certificate_unknown_ca"]
        shutil.copy(second[1], ours)
        assert [(await run(one))[0] for one in settings] == ["certificate_unknown_ca", ""]


async def test_a_collector_is_shown_the_current_token_and_certificate(tmp_path: Path) -> None:
    ours, token = Authority(tmp_path, "ours"), tmp_path / "token"
    served, key = ours.issue("collector")
    config = CollectorConfig(port=free_port(), data_dir=tmp_path / "collector", token_file=token, tls_certificate_file=served, tls_key_file=key, client_ca_file=ours.file)  # fmt: skip
    mine, secret = tmp_path / "own.crt", tmp_path / "own.key"
    token.write_text("first")

    def show(authority: Authority) -> None:
        for source, file in zip(authority.issue("canary"), (mine, secret), strict=True):
            shutil.copy(source, file)

    show(Authority(tmp_path, "theirs"))
    tls = CollectorTlsConfig(ca_file=ours.file, certificate_file=mine, key_file=secret)
    settings = CanaryConfig(collectors=(f"https://127.0.0.1:{config.port}",), collector_tls=tls)
    (transport,) = build_transports(settings, renewed_secret(token, "collector_token_file"), 0)
    async with running(config):
        batch = make_batch(1)
        assert await transport.offer(BoundBatch("", batch, encode(batch))) is not SendResult.TAKEN
        show(ours)
        for number, word in enumerate(("first", "the second"), start=1):
            token.write_text(word)
            batch = make_batch(number)
            assert await transport.offer(BoundBatch("", batch, encode(batch))) is SendResult.TAKEN
        await transport.close()


async def test_requests_are_signed_with_the_secret_that_is_in_the_file_now(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(credentials, "AGAIN_SECONDS", 0.01)
    (file := tmp_path / "secret").write_text("old")
    signer = Signer("key", "old", "local")
    keeping = asyncio.create_task(credentials.FileCredentials("key", renewed_secret(file, "secret_access_key_file")).keep_updated(signer))  # fmt: skip
    settings = {"host": "shop.test", "target": "GetItem", "body_sha256": "", "at": 1e9}
    expected = Signer("key", "new one", "local").sign(**settings)
    assert signer.sign(**settings) != expected
    await asyncio.sleep(0)
    file.write_text("new one")
    async with asyncio.timeout(60):
        while signer.sign(**settings) != expected:
            await asyncio.sleep(0.01)
    keeping.cancel()


def test_a_verdict_on_a_certificate_is_the_same_with_every_python(monkeypatch: pytest.MonkeyPatch) -> None:
    """Authorities without key identifiers are refused by default, and parts of a chain are enough."""
    made = ssl.create_default_context

    def strict(cafile: str | None = None) -> ssl.SSLContext:
        context = made(cafile=cafile)
        context.verify_flags |= ssl.VERIFY_X509_STRICT
        return context

    usual = reloading_context.__wrapped__(None, None, None, "chain", ())().verify_flags
    monkeypatch.setattr(ssl, "create_default_context", strict)
    assert reloading_context.__wrapped__(None, None, None, "chain", ())().verify_flags == usual
    assert not usual & ssl.VERIFY_X509_STRICT
