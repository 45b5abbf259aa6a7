"""Certificates, tokens and credentials are changed while the collector runs."""

import asyncio
import contextlib
import shutil
import ssl
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web

from collector.config import CollectorConfig
from collector.config.jetstream import JetStreamIntakeConfig
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.reloading import ReloadingValue
from fivenines_core.io.secret_file import read_secret
from fivenines_core.wire.codec import encode
from tests.collector.api.tls_support import Authority, post, trusting
from tests.collector.outage import collector_config, receiver_config, until_sent
from tests.collector.samples import Client, make_batch, running
from tests.dashboards.peers import program
from tests.ports import free_port
from tests.processes import end_async

Configure = Callable[..., CollectorConfig]


def test_a_value_follows_its_files_and_survives_half_a_renewal(tmp_path: Path) -> None:
    """A file that is missing, empty or does not fit changes nothing; the next change is taken. At the start it is an error."""
    one, other = tmp_path / "one", tmp_path / "other"

    def read() -> tuple[int, int]:
        return int(one.read_text()), int(other.read_text())

    with pytest.raises(FileNotFoundError):
        ReloadingValue(read, one, other)
    one.write_text("1")
    other.write_text("1")
    renewed = ReloadingValue(read, one, other, None)
    assert renewed() == (1, 1)
    one.write_text("")
    assert renewed() == (1, 1)
    one.unlink()
    assert renewed() == (1, 1)
    one.write_text("22")
    assert renewed() == (22, 1)


def test_a_secret_survives_half_a_renewal(tmp_path: Path) -> None:
    """While its file is empty or missing, the previous value is used. Without one, the error says why."""
    file = tmp_path / "token"
    with pytest.raises(FileNotFoundError):
        read_secret(file)
    file.write_text("first \r\n")
    assert read_secret(file) == "first "
    file.write_text("")
    assert read_secret(file) == "first "
    file.unlink()
    assert read_secret(file) == "first "
    file.write_text("second")
    assert read_secret(file) == "second"


@pytest.mark.slow
async def test_a_client_uses_the_current_certificates(config_of: Configure, tmp_path: Path) -> None:
    """One session outlives both its own certificate and the collector's authority."""
    files = [tmp_path / name for name in ("ca.pem", "own.crt", "own.key", "its.crt", "its.key")]

    def renew(authority: Authority) -> None:
        sources = (authority.file, *authority.issue("cfa"), *authority.issue("collector"))
        for source, file in zip(sources, files, strict=True):
            shutil.copy(source, file)

    renew(Authority(tmp_path, "old"))
    config = config_of(tls_certificate_file=files[3], tls_key_file=files[4], client_ca_file=files[0])
    async with running(config):
        connector = aiohttp.TCPConnector(ssl=client_tls(*files[:3]), force_close=True)
        async with aiohttp.ClientSession(connector=connector) as session:
            for name in ("first", "second", "third"):
                renew(Authority(tmp_path, name))
                for _ in range(2):
                    async with session.get(f"https://127.0.0.1:{config.port}/ready") as answer:
                        assert answer.status == 200
                    files[0].write_text("half of an author")


async def test_a_changed_token_applies_at_once(config_of: Configure, tmp_path: Path) -> None:
    """The new one is accepted and the old one is not, for writers and readers."""
    write, read = tmp_path / "write", tmp_path / "read"
    write.write_text("old")
    read.write_text("old-reader")
    async with running(config_of(token_file=write, read_token_file=read)) as client:
        assert (await client.post(make_batch(1), headers={"Authorization": "Bearer old"}))[0] == 200
        write.write_text("new one")
        read.write_text("new reader")
        assert (await client.post(make_batch(2), headers={"Authorization": "Bearer old"}))[0] == 401
        assert (await client.post(make_batch(2), headers={"Authorization": "Bearer new one"}))[0] == 200
        assert (await client.get("/v1/targets", headers={"Authorization": "Bearer old-reader"}))[0] == 401
        assert (await client.get("/v1/targets", headers={"Authorization": "Bearer new reader"}))[0] == 200


@pytest.mark.slow
async def test_certificates_are_renewed_between_two_connections(config_of: Configure, tmp_path: Path) -> None:
    """The listener's own, and the authority that clients' certificates must come from."""
    old, new = Authority(tmp_path, "old"), Authority(tmp_path, "new")
    files = {"tls_certificate_file": "own.crt", "tls_key_file": "own.key", "client_ca_file": "clients.pem"}

    def renew(authority: Authority) -> None:
        for source, name in zip((*authority.issue("collector"), authority.file), files.values(), strict=True):
            shutil.copy(source, tmp_path / name)

    renew(old)
    config = config_of(**{setting: tmp_path / name for setting, name in files.items()})
    async with running(config):
        assert (await post(config, trusting(old, old.issue("canary"))))[0] == 200
        renew(new)
        assert (await post(config, trusting(new, new.issue("canary"))))[0] == 200
        for context in (trusting(old, new.issue("canary")), trusting(new, old.issue("canary"))):
            with pytest.raises(aiohttp.ClientError):
                await post(config, context)


@contextlib.asynccontextmanager
async def receiver(tls: ssl.SSLContext) -> AsyncIterator[tuple[str, list[str]]]:
    """Takes remote write from who shows a certificate; the names in those that were shown."""
    shown = list[str]()

    async def take(request: web.Request) -> web.Response:
        certificate = request.get_extra_info("peercert")
        shown.append(dict(pair for (pair,) in certificate["subject"])["commonName"])
        return web.Response(status=204, headers={"Connection": "close"})

    application = web.Application()
    application.router.add_post("/write", take)
    runner = web.AppRunner(application, auto_decompress=False)
    await runner.setup()
    port = free_port()
    await web.TCPSite(runner, "127.0.0.1", port, ssl_context=tls).start()
    yield f"https://127.0.0.1:{port}/write", shown
    await runner.cleanup()


@pytest.mark.slow
async def test_remote_write_presents_the_current_certificate(tmp_path: Path) -> None:
    """A client certificate lives for days, a collector for months."""
    ours = Authority(tmp_path, "ours")
    server = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=str(ours.file))
    server.load_cert_chain(*ours.issue("receiver"))
    server.verify_mode = ssl.CERT_REQUIRED
    certificate, key = tmp_path / "own.crt", tmp_path / "own.key"

    def renew(name: str) -> None:
        for source, file in zip(ours.issue(name), (certificate, key), strict=True):
            shutil.copy(source, file)

    renew("first")
    async with receiver(server) as (url, shown):
        settings = {"ca_file": ours.file, "client_certificate_file": certificate, "client_key_file": key}
        async with running(collector_config(tmp_path, receiver_config(url, **settings))) as client:
            await client.post(make_batch(1))
            await until_sent(client)
            renew("second")
            await client.post(make_batch(2))
            await until_sent(client, newest=2)
    assert shown[0] == "first"
    assert shown[-1] == "second"


@contextlib.asynccontextmanager
async def nats(port: int, token: str, folder: Path, *more: str) -> AsyncIterator[None]:
    """A server that lets in who shows ``token``."""
    binary = program("nats-server", "/usr/sbin/nats-server")
    arguments = ("-a", "127.0.0.1", "-p", str(port), "-js", "-sd", str(folder), "--auth", token, *more)
    quiet = asyncio.subprocess.DEVNULL
    process = await asyncio.create_subprocess_exec(binary, *arguments, stdout=quiet, stderr=quiet)
    try:
        yield
    finally:
        await end_async(process)


async def offered(port: int, token: str, sequence: int, tls: ssl.SSLContext | None = None) -> None:
    """A canary's batch, in the stream as soon as there is one."""
    import nats as library
    from nats.errors import Error

    async with asyncio.timeout(60):
        while True:
            with contextlib.suppress(Error, OSError):
                client = await library.connect(f"nats://127.0.0.1:{port}", token=token, tls=tls, allow_reconnect=False)
                try:
                    await client.jetstream().publish("fivenines.batches.0", encode(make_batch(sequence)))
                    return
                finally:
                    await client.close()
            await asyncio.sleep(0.1)


async def counted(client: Client, count: int) -> None:
    """Until so much is in the ledger."""
    async with asyncio.timeout(60):
        while sum(sum(row.counts.values()) for row in await client.rows()) < count:
            await asyncio.sleep(0.1)


@pytest.mark.peer("nats-server")
async def test_the_token_of_a_nats_server_is_changed(config_of: Configure, tmp_path: Path) -> None:
    """The server comes back with another token; the collector does too, and takes what waits in the stream."""
    port, token = free_port(), tmp_path / "token"
    token.write_text("old")
    stream = JetStreamIntakeConfig(servers=(f"nats://127.0.0.1:{port}",), token_file=token)
    async with running(config_of(jetstream=stream)) as client:
        for sequence, word in enumerate(("old", "new"), start=1):
            async with nats(port, word, tmp_path / "nats"):
                if word == "new":
                    await asyncio.sleep(1.5)  # turned away with the old one first
                token.write_text(word)
                await offered(port, word, sequence)
                await counted(client, 3 * sequence)


@pytest.mark.peer("nats-server")
async def test_a_nats_server_may_use_and_require_certificates_of_a_private_authority(
    config_of: Configure, tmp_path: Path
) -> None:
    """It is known by ``ca_file``, and we by our own certificate."""
    ours, port, token = Authority(tmp_path, "ours"), free_port(), tmp_path / "token"
    token.write_text("word")
    certificate, key = ours.issue("server")
    tls = ("--tlsverify", "--tlscert", str(certificate), "--tlskey", str(key), "--tlscacert", str(ours.file))
    certificate, key = ours.issue("collector")
    stream = JetStreamIntakeConfig(
        servers=(f"tls://127.0.0.1:{port}",),
        token_file=token,
        ca_file=ours.file,
        certificate_file=certificate,
        key_file=key,
    )
    async with nats(port, "word", tmp_path / "nats", *tls), running(config_of(jetstream=stream)) as client:
        await offered(port, "word", 1, trusting(ours, (certificate, key)))
        await counted(client, 3)
