"""Page names, corrections and sent reports outlast a restore, a failover and a kill."""

import asyncio
import contextlib
import json
import os
import shutil
import signal
import sqlite3
import sys

import aiohttp
import pytest

from cfa import process as engine
from collector.ledger.ledger import Ledger
from tests.cfa.api.people.company import TOKENS
from tests.cfa.customers.closed_month import RECORDED_SECONDS, closed_month
from tests.cfa.mail_server import Mailbox
from tests.cfa.reports.components import started
from tests.cfa.shell_world import eventually
from tests.ports import free_port
from tests.processes import running

pytestmark = pytest.mark.proof(part="kills")

FIVENINES = [sys.executable, "-m", "fivenines"]
PATIENCE_SECONDS = 300


async def run_command(*arguments):
    command = await asyncio.create_subprocess_exec(*FIVENINES, *arguments)
    assert await command.wait() == 0


def is_all_mailed(data_dir):
    """Return whether an engine's database has reports, none of which waits."""
    with contextlib.closing(sqlite3.connect(data_dir / "cfa.sqlite")) as database:
        reports = [json.loads(body) for (body,) in database.execute("SELECT body FROM customer_reports")]
    return reports and not any(report["sent"]["waiting"] for report in reports)


async def exclude_and_send(site):
    await site.exclude(site.shared, "api/acme")
    await site.record_downtime("api/cedar")
    await site.send("acme")
    await eventually(lambda: is_all_mailed(site.config.cfa.data_dir), PATIENCE_SECONDS)


async def rows_and_report(site):
    path = f"/v1/customers/report?customer=acme&period={site.month.name}&format=html&version=1"
    report = await site.engine("GET", path)
    assert report.status == 200, report.text
    rows = await site.rows()
    assert rows["cedar"]["lines"][0]["downtime_seconds"] > RECORDED_SECONDS
    return rows, report.text


async def test_a_restore_brings_back_pages_exclusions_and_sent_reports(tmp_path):
    async with closed_month(tmp_path) as site:
        await exclude_and_send(site)
        before = await rows_and_report(site)
        await site.stop()
        with contextlib.closing(Ledger(site.config.collector.data_dir)) as ledger:
            while ledger.fill_gaps(since=0, at=site.now()):  # a backup audits the ledger
                pass
        await run_command("backup", tmp_path / "backup.tar.gz", "--config", site.config_file)
        shutil.rmtree(site.config.state_dir)
        await run_command("restore", tmp_path / "backup.tar.gz", "--force", "--config", site.config_file)
        await site.start()
        assert await rows_and_report(site) == before
        assert len(site.mails_to("it@acme.example")) == 1


async def test_the_standby_takes_over_with_the_same_pages_and_sent_reports(tmp_path):
    token_file = tmp_path / "pair.token"
    token_file.write_text(TOKENS["pair"])
    port = free_port()
    pair = {"name": "a", "peer": f"http://127.0.0.1:{port}", "token_file": str(token_file)}
    async with closed_month(tmp_path, cfa={"pair": pair}) as site:

        async def is_active():
            with contextlib.suppress(aiohttp.ClientError):
                return (await site.engine("GET", "/v1/users")).status == 200

        await eventually(is_active, PATIENCE_SECONDS)
        await exclude_and_send(site)
        before = await rows_and_report(site)
        site.configure(
            cfa={"port": port, "data_dir": str(tmp_path / "b"), "pair": pair | {"name": "b", "peer": site.engine_url}}
        )
        async with started(engine.run, site.config.cfa, engine.Ports(clock=site.now)) as site.engine_url:
            await eventually(lambda: is_all_mailed(tmp_path / "b"), PATIENCE_SECONDS)
            await site.stop()
            await site.start_collector()
            await eventually(is_active, PATIENCE_SECONDS)
            assert await rows_and_report(site) == before
        assert len(site.mails_to("it@acme.example")) == 1


async def test_recorded_downtime_outlasts_a_kill_right_after_the_response(tmp_path):
    async with closed_month(tmp_path) as site:
        await site.stop()
        await site.start_collector()
        command = [sys.executable, "-m", "tests.promises.shifted_cli", "cfa", "run", "--config", str(site.config_file)]
        with running(command, tmp_path / "log", PROMISED_TIME=str(site.now())) as pid:

            async def has_recorded():
                with contextlib.suppress(aiohttp.ClientError, AssertionError):  # it is still starting
                    return await site.record_downtime("api/cedar")

            await eventually(has_recorded, PATIENCE_SECONDS)
            os.kill(pid, signal.SIGKILL)
        await site.restart()
        assert (await site.rows())["cedar"]["lines"][0]["downtime_seconds"] > RECORDED_SECONDS


class KillingMailbox(Mailbox):
    """Kills the process ``pid`` at the worst moment: it has taken a mail for ``address``, and has not said so yet."""

    pid = None
    address = None

    async def handle_DATA(self, server, session, envelope):  # noqa: N802
        """Take a whole mail."""
        reply = await super().handle_DATA(server, session, envelope)
        if self.address in envelope.rcpt_tos:
            os.kill(self.pid, signal.SIGKILL)
            self.address = None
        return reply


async def test_a_kill_while_sending_loses_no_report_and_repeats_only_the_mail_under_way(tmp_path):
    mailbox = KillingMailbox()
    async with closed_month(tmp_path, mailbox) as site:
        await site.send()
        await site.stop()  # the first mail waits for a process to write its files
        await site.start_collector()
        command = [sys.executable, "-m", "tests.promises.shifted_cli", "cfa", "run", "--config", str(site.config_file)]
        for mailbox.address in ("it@birch.example", "cfo@cedar.example"):
            with running(command, tmp_path / "log", PROMISED_TIME=str(site.now())) as mailbox.pid:
                await eventually(lambda: mailbox.address is None, PATIENCE_SECONDS)
        await site.restart()
        await eventually(lambda: is_all_mailed(site.config.cfa.data_dir), PATIENCE_SECONDS)

        expected = {"it@acme.example": 1, "it@birch.example": 2, "it@cedar.example": 1, "cfo@cedar.example": 2}
        for address, count in expected.items():
            mails = site.mails_to(address)
            assert len(mails) == count
            assert len({mail["Message-ID"] for mail in mails}) == 1
