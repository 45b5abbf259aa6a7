"""A mailing by real processes delays no page, and survives kill -9 and a takeover."""

import asyncio
import contextlib
import sqlite3
import sys
import time
from pathlib import Path

import aiohttp
import pytest
from msgspec import structs

from cfa.config.destinations import Pair
from cfa.customers.subscriptions.sender import CONNECTIONS
from tests.cfa.customers.subscriptions.support import TEAM, HeldMailbox, client, installation, post, store_subscribers
from tests.cfa.process_support import get
from tests.cfa.shell_world import FakeCollector, entry, eventually
from tests.ports import free_port

pytestmark = pytest.mark.proof(part="kills")
ROOT = Path(__file__).parents[4]
BEFORE_KILL = 100


@contextlib.asynccontextmanager
async def killed_at_exit(config):
    arguments = ("-m", "tests.cfa.customers.subscriptions.support", config.model_dump_json(exclude_unset=True))
    child = await asyncio.create_subprocess_exec(sys.executable, *arguments, cwd=ROOT)
    try:
        yield
    finally:
        child.kill()
        await child.wait()


async def begin_mailing(config, mailbox):
    """Publish a notice, and wait until the mail server holds up every connection."""

    async def is_active():
        with contextlib.suppress(aiohttp.ClientError):
            status, _ = await get(config, "/v1/subscribers?page=birch")
            return status == 200

    await eventually(is_active, 120)
    async with client(config) as session:
        assert await post(session, "notices", by="ada", text="Slow payments") == 201
    await eventually(lambda: len(mailbox.mails) == BEFORE_KILL + CONNECTIONS, 120)


async def seconds_to_page(feed, mailbox):
    began = time.monotonic()
    earlier = len(mailbox.reached)
    cursor = len(feed.entries) + 1
    feed.append(structs.replace(entry(cursor, "trigger", f"n{cursor}"), received_at=time.time()))
    await eventually(lambda: [TEAM] in mailbox.reached[earlier:], 60)
    return time.monotonic() - began


async def check_completion(config, mailbox, addresses):
    async def is_done():
        _, metrics = await get(config, "/metrics")
        return "cfa_subscriber_mailings_pending 0" in metrics

    await eventually(lambda: len(mailbox.mails) >= len(addresses), 900)
    await eventually(is_done, 60)
    mails = [mail for mail, to in zip(mailbox.mails, mailbox.reached, strict=True) if to != [TEAM]]
    assert {to for (to,) in mailbox.reached} - {TEAM} == set(addresses)
    assert len(mails) == len(addresses) + CONNECTIONS
    assert len({mail["Message-ID"] for mail in mails}) == len(addresses)


async def test_ten_thousand_subscribers_delay_no_page_and_a_kill_loses_none(tmp_path):
    addresses = store_subscribers(tmp_path, 10_000)
    mailbox = HeldMailbox(BEFORE_KILL)
    feed = FakeCollector()
    async with installation(tmp_path, mailbox, feed) as config:
        async with killed_at_exit(config):
            await begin_mailing(config, mailbox)
            with_slow_server = await seconds_to_page(feed, mailbox)
        mailbox.released.set()
        async with killed_at_exit(config):
            await eventually(lambda: len(mailbox.mails) > 5000, 600)
            at_full_speed = await seconds_to_page(feed, mailbox)
            await check_completion(config, mailbox, addresses)
    print(f"time to page: {with_slow_server:.3f} s with a slow server, {at_full_speed:.3f} s at full speed")
    assert max(with_slow_server, at_full_speed) < 2


def stored_subscribers(config):
    uri = f"file:{config.data_dir}/cfa.sqlite?mode=ro"
    with contextlib.suppress(sqlite3.OperationalError), contextlib.closing(sqlite3.connect(uri, uri=True)) as database:
        return database.execute("SELECT * FROM subscribers ORDER BY token").fetchall()


async def test_the_standby_sends_nothing_until_it_takes_over_and_then_finishes_the_mailing(tmp_path):
    addresses = store_subscribers(tmp_path / "a", 300)
    mailbox = HeldMailbox(BEFORE_KILL)
    (tmp_path / "token").write_text("p4ir")
    async with installation(tmp_path, mailbox) as config, contextlib.AsyncExitStack() as until_end:
        ports = {name: free_port(config.host) for name in "ab"}

        def member(name, other):
            peer = f"http://{config.host}:{ports[other]}"
            pair = Pair(name=name, peer=peer, token_file=tmp_path / "token", lease_seconds=5)
            return config.model_copy(update={"pair": pair, "port": ports[name], "data_dir": tmp_path / name})

        active = member("a", "b")
        standby = member("b", "a")
        async with killed_at_exit(active):
            await begin_mailing(active, mailbox)
            await until_end.enter_async_context(killed_at_exit(standby))
            await eventually(lambda: stored_subscribers(standby) == stored_subscribers(active), 120)
            assert len(mailbox.mails) == BEFORE_KILL + CONNECTIONS
        mailbox.released.set()
        await check_completion(standby, mailbox, addresses)
