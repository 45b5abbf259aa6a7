"""Access to the collector: TLS, client certificates, and write and read-only tokens."""

import asyncio
import time
from collections.abc import Callable
from pathlib import Path

import aiohttp
import pytest
from pydantic import ValidationError

from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import FeedUnavailable
from collector.config import CollectorConfig
from fivenines.clients.ledger import LedgerClient, LedgerRequestFailed
from fivenines.config import Config
from tests.collector.api.tls_support import Authority, post, trusting
from tests.collector.samples import make_batch, running

Configure = Callable[..., CollectorConfig]


@pytest.mark.slow
async def test_with_a_client_authority_a_certificate_is_required(config_of: Configure, tmp_path: Path) -> None:
    """Without one, or with another authority's, the handshake fails. The token is needed as well."""
    ours, others = Authority(tmp_path, "ours"), Authority(tmp_path, "others")
    certificate, key = ours.issue("collector")
    (tmp_path / "token").write_text("secret")
    config = config_of(
        tls_certificate_file=certificate,
        tls_key_file=key,
        client_ca_file=ours.file,
        token_file=tmp_path / "token",
    )
    with_ours = trusting(ours, ours.issue("canary"))
    async with running(config):
        assert await post(config, with_ours, Authorization="Bearer secret") == (200, {"status": "accepted"})
        assert (await post(config, with_ours))[0] == 401
        for context in (trusting(ours), trusting(ours, others.issue("stranger"))):
            with pytest.raises(aiohttp.ClientError):
                await post(config, context, Authorization="Bearer secret")
        async with aiohttp.ClientSession() as session:
            with pytest.raises(aiohttp.ClientError):
                await session.get(f"http://127.0.0.1:{config.port}/ready")


@pytest.mark.slow
@pytest.mark.parametrize("section", ["cfa", "canary"])
async def test_commands_get_in_with_a_components_certificate(config_of: Configure, tmp_path: Path, section) -> None:
    ours = Authority(tmp_path, "ours")
    certificate, key = ours.issue("collector")
    config = config_of(tls_certificate_file=certificate, tls_key_file=key, client_ca_file=ours.file)
    files = dict(zip(("ca_file", "certificate_file", "key_file"), (ours.file, *ours.issue(section)), strict=True))
    address = {"collector": f"https://127.0.0.1:{config.port}"} if section == "cfa" else {}
    settings = Config(**{section: {"collector_tls": files, **address}}).model_copy(update={"collector": config})
    async with running(config):
        assert await LedgerClient.from_config(settings).get("/ready", {})
        with pytest.raises(LedgerRequestFailed, match="collector_tls"):
            await LedgerClient.from_config(Config().model_copy(update={"collector": config})).get("/ready", {})


@pytest.mark.slow
async def test_the_alarm_engine_reads_the_feed_with_its_certificate(config_of: Configure, tmp_path: Path) -> None:
    """Without one it gets nothing."""
    ours = Authority(tmp_path, "ours")
    certificate, key = ours.issue("collector")
    config = config_of(tls_certificate_file=certificate, tls_key_file=key, client_ca_file=ours.file)
    canary = trusting(ours, ours.issue("canary"))
    async with running(config):
        assert (await post(config, canary))[0] == 200
        url = f"https://127.0.0.1:{config.port}"
        client = CollectorClient(url, None, trusting(ours, ours.issue("cfa")))
        assert [entry.cursor for entry in await client.read(0, limit=10, wait_seconds=0)] == [1]
        await client.close()
        anonymous = CollectorClient(url, None, trusting(ours))
        with pytest.raises(FeedUnavailable):
            await anonymous.read(0, limit=10, wait_seconds=0)
        await anonymous.close()


@pytest.mark.slow
async def test_an_unfinished_handshake_is_closed_after_the_request_timeout(
    config_of: Configure, tmp_path: Path
) -> None:
    ours = Authority(tmp_path, "ours")
    certificate, key = ours.issue("collector")
    config = config_of(tls_certificate_file=certificate, tls_key_file=key, request_seconds=0.5)
    async with running(config):
        began = time.monotonic()
        reader, writer = await asyncio.open_connection("127.0.0.1", config.port)
        assert await asyncio.wait_for(reader.read(), 10) == b""
        assert time.monotonic() - began < 5
        writer.close()


async def test_without_a_token_it_is_read_only_under_its_own_names(config_of: Configure) -> None:
    config = config_of(own_names=("collector.example",))
    async with running(config), aiohttp.ClientSession(f"http://127.0.0.1:{config.port}") as session:
        for path, status in {"/v1/feed": 421, "/metrics": 421, "/ready": 200}.items():
            assert (await session.get(path, headers={"Host": "other.example"})).status == status
        assert (await session.get("/metrics", headers={"Host": "collector.example:8081"})).status == 200


async def test_a_read_token_cannot_write(config_of: Configure, tmp_path: Path) -> None:
    """The write token does both. Without a token, only the collector's own figures can be read."""
    (tmp_path / "write").write_text("w")
    (tmp_path / "read").write_text("r")
    config = config_of(token_file=tmp_path / "write", read_token_file=tmp_path / "read")
    reads, writes = {"Authorization": "Bearer r"}, {"Authorization": "Bearer w"}
    async with running(config) as client:
        assert (await client.post(make_batch(1), headers=reads))[0] == 401
        assert (await client.post(make_batch(1), headers=writes))[0] == 200
        for path in ("/v1/feed?after=0", "/v1/intervals?start=0&end=1", "/v1/targets", "/v1/failures?start=0&end=1"):
            assert (await client.get(path))[0] == 401
            assert (await client.get(path, headers=reads))[0] == 200
            assert (await client.get(path, headers=writes))[0] == 200
        lease = {"name": "judgement", "holder": "a", "seconds": 5, "epoch": 7}
        url = f"http://127.0.0.1:{config.port}/v1/lease"
        async with aiohttp.ClientSession() as session:
            for body, shown, status in ((lease, {}, 401), (lease, reads, 200), ({**lease, "seconds": 99}, reads, 400)):
                async with session.post(url, json=body, headers=shown) as answer:
                    assert answer.status == status
                    if status == 200:
                        assert (await answer.json())["granted"]
        assert "canary_probe_attempts_total" not in (await client.get("/metrics"))[1]
        assert "canary_probe_attempts_total" in (await client.get("/metrics", headers=reads))[1]
        text = (await client.get("/metrics"))[1]
        assert 'collector_answers_total{route="/v1/feed",status="401"} 1.0' in text
        assert 'collector_refused_total{reason="unauthorized"} 1.0' in text


@pytest.mark.parametrize(
    ("wrong", "message"),
    [
        ({"tls_certificate_file": "c"}, "belong together"),
        ({"client_ca_file": "c"}, "needs tls_certificate_file"),
        ({"read_token_file": "t"}, "needs token_file"),
    ],
)
def test_incomplete_tls_settings_are_rejected(wrong: dict[str, str], message: str) -> None:
    with pytest.raises(ValidationError, match=message):
        CollectorConfig.model_validate(wrong)
