"""Scheduled weekly reports on a virtual clock, with a real collector, report process, mail server and bucket."""

import asyncio
import contextlib
import datetime as dt
import json
import random
import re
import sys
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass, field
from email.message import EmailMessage
from pathlib import Path
from typing import Any

import aiohttp
import duckdb
import pytest

from cfa import process
from cfa.config import CfaConfig
from cfa.config.report import ReportConfig
from cfa.reports.generating.job_process import ReportFailed, run_in_child
from cfa.reports.generating.order import Order
from cfa.reports.model.period import Period
from cfa.reports.publishing import receivers, weekly
from cfa.reports.publishing.edition import list_editions
from cfa.reports.publishing.weekly import ScheduledReports
from cfa.state.database import EngineDatabase
from cfa.state.replica_rows import ReplicaPosition
from cfa.uptime.calculator import UptimeRecord
from cfa.uptime.record import WatchedTime
from collector import process as collecting
from collector.config import CollectorConfig
from collector.dynamodb.bulk.admission import AdmissionLimits
from collector.dynamodb.bulk.sender import CounterSender
from collector.dynamodb.bulk.storage import CounterStorage
from fivenines.config import parse
from fivenines_core.wire.categories import OperationClass, Outcome, Source
from fivenines_core.wire.progress import ReadProgress
from fivenines_core.wire.series import Reading
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.reports.components import started
from tests.collector.ledger.sealing_world import World
from tests.collector.samples import make_series
from tests.ports import free_port
from tests.s3_server import s3_server

HOST = "127.77.7.1"
BOSS, TEAM = "boss@example.org", "team@example.org"


def utc(text: str) -> float:
    """A time in 2026. Berlin's clocks go back on 25 October, the last day of week 43."""
    return dt.datetime.fromisoformat(f"2026-{text}Z").timestamp()


class SwitchedOff(Exception):
    """The virtual clock has reached the end of a run."""


def _week_of(mail: EmailMessage) -> str:
    """The week's number, such as ``W43``, from its last day in the subject."""
    (last_day,) = re.findall(r"to (\d+ \w+ \d+):", mail["Subject"])
    return f"{dt.datetime.strptime(last_day, '%d %b %Y').replace(tzinfo=dt.UTC):W%V}"


@dataclass
class Site:
    """A machine with a ledger and a mail server."""

    folder: Path
    mailbox: Mailbox
    server: str
    port: int = field(default_factory=lambda: free_port(HOST))
    cfa_port: int = field(default_factory=lambda: free_port(HOST))
    service_settings: dict[str, Any] = field(default_factory=dict)
    unread_until: float = 0.0
    """Until this time, the log of ``shop`` has been read only as far as the last evening of week 42."""

    def collector(self) -> contextlib.AbstractAsyncContextManager[str]:
        """Runs the collector."""
        config = CollectorConfig(host=HOST, port=self.port, data_dir=self.folder / "collector")
        return started(collecting.run, config, collecting.Ports(clock=lambda: utc("10-26T06:00")))

    def config(self, engine: str = "cfa", entries: Sequence[dict[str, Any]] = (), **report: Any) -> CfaConfig:
        """Writes and reads ``fivenines.yaml``."""
        own = {"host": HOST, "port": self.cfa_port, "data_dir": str(self.folder / engine)}
        usual = {"time_zone": "Europe/Berlin", "to": [BOSS], "formats": ["json", "xlsx"]}
        text = json.dumps(
            {
                "services": {"shop": {"objective": "99 %", "checks": [f"http://{HOST}/"], **self.service_settings}},
                "notify": {"mail": {"to": "ops@example.org", "server": self.server}},
                "report": [usual | entry for entry in entries] or usual | report,
                "cfa": own | {"collector": f"http://{HOST}:{self.port}"},
            }
        )
        (self.folder / "fivenines.yaml").write_text(text)
        return parse(text, "fivenines.yaml").cfa

    async def run(self, start: str, end: str, permit: float = 6.0, **report: Any) -> None:
        """Run the weekly task once, with the state that the previous run left on disk."""
        now, config = utc(start), self.config(**report)

        async def sleep(seconds: float) -> None:
            nonlocal now
            now += seconds
            if now > utc(end):
                raise SwitchedOff

        async def read_record(_since: float) -> UptimeRecord:
            if now >= self.unread_until:
                return UptimeRecord()
            progress = ReadProgress(source="clients", until=utc("10-18T18:00"))
            return UptimeRecord(watched=WatchedTime(progress={"shop": {"shop/log": progress}}))

        with EngineDatabase(config.data_dir / "cfa.sqlite") as database, contextlib.suppress(SwitchedOff):
            await ScheduledReports(config, database, read_record, lambda: now, lambda: permit).run(sleep)

    @property
    def mails(self) -> list[tuple[str, str]]:
        """The week of each mail, and when it was sent (UTC)."""
        return [(_week_of(one), f"{one['Date'].datetime:%m-%dT%H:%M:%S}") for one in self.mailbox.mails]


@pytest.fixture
async def site(tmp_path: Path) -> AsyncIterator[Site]:
    mailbox = Mailbox()
    async with mail_server(mailbox, tmp_path) as (host, port):
        yield Site(tmp_path, mailbox, f"{host}:{port}")


async def fill_ledger(folder: Path) -> None:
    """Results of five weeks, some of them on either side of the borders of week 43, sealed and written as Parquet."""
    rng, world = random.Random(3), World(folder)
    series = make_series(operation=OperationClass.CHECK, resource="shop", check="shop", partition=None)
    borders = [utc(text) + step for text in ("09-25T23:00", "10-18T22:00", "10-25T23:00") for step in (-300, 0)]
    for at in sorted((*borders, *range(int(utc("09-23T09:00")), int(utc("10-25T12:00")), 2 * 86400))):
        counts = {one: rng.randint(1, 9) for one in Outcome} | {Outcome.SUCCESS: rng.randint(4000, 9000)}
        await world.ingest([Reading(series=series, at=at, counts=counts)])
    now = utc("10-26T06:00")
    await world.writer.work(lambda ledger: ledger.seal(at=now, after_seconds=600, reopened=True, limit=1000))
    await world.keep(now)
    await world.close()


def recount(history: Path, start: str, end: str) -> tuple[int, int]:
    """Requests and failures, by SQL over the ledger's files and without any code of fivenines."""
    bad = "server_fault + timeout + unreachable + wrong_answer"
    return duckdb.sql(
        f"SELECT sum(success + {bad}), sum({bad}) FROM '{history}/intervals/*/*/*.parquet'"
        f" WHERE \"table\" = 'shop' AND epoch(start) >= {utc(start)} AND epoch(start) < {utc(end)}"
    ).fetchall()[0]


@pytest.mark.proof(part="deployments")
async def test_the_report_comes_on_monday_at_eight_with_the_ledgers_figures(site: Site) -> None:
    """Once a week, over restarts and the end of summer time, by mail and in a folder."""
    await fill_ledger(site.folder / "collector")
    to = [BOSS, str(site.folder / "out")]
    async with site.collector():
        await site.run("10-14T12:00", "10-22T09:00", to=to)
        await site.run("10-22T09:05", "10-26T07:01", to=to)
        await site.run("10-26T07:02", "11-01T00:00", to=to)
    assert site.mails == [("W42", "10-19T06:00:00"), ("W43", "10-26T07:00:00")]
    history, mail = site.folder / "collector" / "history", site.mailbox.mails[1]
    mondays = ["09-27T22:00", "10-04T22:00", "10-11T22:00", "10-18T22:00", "10-25T23:00"]
    weeks = [recount(history, *mondays[number : number + 2]) for number in range(4)]
    (n, bad), (month, month_bad) = weeks[-1], recount(history, "09-25T23:00", mondays[-1])
    report = json.loads((site.folder / "out" / "fivenines-2026-W43.json").read_text())
    shop = next(one for one in report["summaries"] if one["scope"] == "shop")
    assert [(report[table][0]["n"], report[table][0]["bad"]) for table in ("totals", "figures")] == [(n, bad)] * 2
    assert list(shop["weeks"].values()) == [(all_ - failed) / all_ for all_, failed in weeks]
    assert shop["budget_left"] == pytest.approx(1 - month_bad / (month * 0.01))
    for text in (mail["Subject"], *(mail.get_body((kind,)).get_content() for kind in ("plain", "html"))):
        assert "no verdict" in text.replace("\N{NO-BREAK SPACE}", " ")
    attached = {one.get_filename(): one.get_payload(decode=True) for one in mail.iter_attachments()}
    names = ("fivenines-2026-W43.html", "fivenines-2026-W43.xlsx")
    assert attached == {name: (site.folder / "out" / name).read_bytes() for name in names}
    assert [one.get_content_charset() for one in mail.iter_attachments() if one.get_filename() == names[0]] == ["utf-8"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("read_at", "sent_at", "is_provisional"),
    [("10-20T09:20", "10-20T09:20:10", False), ("10-21T00:00", "10-20T10:00:10", True)],
)
async def test_after_a_stop_a_report_waits_up_to_an_hour_for_its_counts(
    site: Site, read_at: str, sent_at: str, is_provisional: bool
) -> None:
    site.service_settings = {"clients": {"log": "shop.log"}}
    site.unread_until = utc(read_at)
    await site.run("10-14T12:00", "10-15T00:00")
    async with site.collector():
        await site.run("10-20T09:00", "10-20T11:00", formats=["json"])
    assert site.mails == [("W42", sent_at)]
    assert ("(provisional)" in site.mailbox.mails[0].get_body(("plain",)).get_content()) == is_provisional


@pytest.mark.slow
async def test_missed_weeks_reach_each_receiver_once_whatever_fails(site: Site) -> None:
    """The machine is off for two Mondays; then one mailbox is full for a while, and the schedule changes."""
    to = [BOSS, TEAM]
    await site.run("10-14T12:00", "10-15T00:00", to=to)
    site.mailbox.refuses_for = {TEAM: "452 mailbox full"}
    async with site.collector():
        with pytest.raises(ReportFailed, match=f"{TEAM} did not get the report of 2026-W42: SMTP 452"):
            await site.run("10-27T10:00", "10-28T00:00", to=to)
    site.mailbox.refuses_for = {}
    await site.run("10-27T11:00", "10-28T00:00", to=[*to, "new@example.org"])
    await site.run("10-28T00:00", "11-01T00:00", to=to, every="friday 9:00", time_zone="America/Chicago")
    assert [week for week, _ in site.mails] == ["W42", "W43", "W42", "W43"]
    assert site.mailbox.reached == [[BOSS], [BOSS], [TEAM], [TEAM]]


@pytest.mark.slow
async def test_a_tenants_quarterly_report_is_mailed_once(site: Site) -> None:
    counters = {"scrape": f"{HOST}:9", "total": "requests_total", "bad": 'code="500"', "part": "tenant"}
    site.service_settings = {"counters": counters}
    entries = [{"title": "Acme", "every": "quarter", "services": ["shop/acme"], "public": True}]
    async with site.collector():
        await site.run("09-30T12:00", "10-02T00:00", entries=entries)
        await site.run("11-01T00:00", "11-02T00:00", entries=entries)
    (mail,) = site.mailbox.mails
    assert mail["Subject"] == "Acme, Q3 2026: no verdict; data is missing"


@pytest.mark.slow
async def test_a_report_that_becomes_public_before_it_is_sent_is_made_again(site: Site) -> None:
    """While it fails, the full report goes out. Both share a folder, and the command sends only the chosen one."""
    out, customers = site.folder / "out", ["a@acme.example", "b@globex.example"]
    full = {"to": [BOSS, str(out)], "every": "month"}
    limited = {"to": [*customers, str(out)], "every": "month", "services": ["shop"], "title": "Internal name"}
    edited = [full, limited | {"public": True, "title": "Shop"}]
    site.mailbox.refuses_for = dict.fromkeys(customers, "452 mailbox full")
    async with site.collector():
        with pytest.raises(ReportFailed, match=r"^Internal name: a@acme.example did not get the report of 2026-09"):
            await site.run("09-30T12:00", "10-02T00:00", entries=[limited, full])
        site.mailbox.refuses_for = {}
        for _ in range(2):
            await site.run("10-02T00:00", "10-03T00:00", entries=edited)
        async with (
            started(process.run, site.config(entries=edited), process.Ports(clock=lambda: utc("10-27T12:00"))) as url,
            aiohttp.ClientSession(url) as http,
        ):
            listed = (await (await http.get("/v1/reports")).json())["reports"]
            assert [one["title"] for one in listed] == ["", "Internal name", "Shop"]
            assert (await http.get(f"/v1/reports/2026-09/{listed[2]['files'][0]}")).status == 200
            assert (await http.get("/v1/report/scheduled/week?week=2026-09")).status == 404
            words = ("-m", "fivenines", "report", "--month", "2026-08", "--report", "shop", "--send")
            assert await (await asyncio.create_subprocess_exec(sys.executable, *words, cwd=site.folder)).wait() == 0
    mails = [mail for mail in site.mailbox.mails if mail["To"] != "ops@example.org"]
    assert [mail["To"] for mail in mails] == [BOSS, *customers, *customers]
    for mail in mails[1:]:
        text = str(mail.items()) + "".join(mail.get_body((kind,)).get_content() for kind in ("plain", "html"))
        assert re.match(r"Shop, [A-Z][a-z]+ 2026: ", mail["Subject"])
        assert "Internal" not in text
        assert "127." not in text
    assert {path.name for path in out.glob("*2026-09*")} == {*listed[0]["files"], *listed[1]["files"]}


@pytest.mark.slow
async def test_only_the_active_engine_sends_and_its_successor_does_not_repeat_it(site: Site) -> None:
    """Nothing goes out without the ledger or the lease; the successor makes the files for the console."""
    with pytest.raises(ReportFailed, match="the collector's ledger"):
        await site.run("10-25T12:00", "10-27T00:00")
    async with site.collector():
        with pytest.raises(ReportFailed, match="not the active one"):
            await site.run("10-26T08:00", "10-27T00:00", permit=0)
        await site.run("10-26T09:00", "10-27T00:00")
        with (
            EngineDatabase(site.folder / "cfa/cfa.sqlite") as one,
            EngineDatabase(site.folder / "two/cfa.sqlite") as two,
        ):
            one.track_changes()
            two.track_changes()
            two.apply_changes(one.changes(0, active=True).rows, ReplicaPosition(), full_copy=True)
        await site.run("10-27T00:00", "10-28T00:00", engine="two")
    assert site.mails == [("W43", "10-26T09:00:10")]
    assert [one.period for one in list_editions(site.folder / "two/reports")] == ["2026-W43"]


@pytest.mark.slow
async def test_a_reload_while_the_server_takes_the_mail_repeats_nothing(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nor is an unknown address tried again; and the mail names an attachment that is too large."""
    monkeypatch.setattr("cfa.delivery.customer_mail.finishing.FINISH_SECONDS", 120)
    monkeypatch.setattr(receivers, "MAX_ATTACHMENT_BYTES", 100)
    take, site.mailbox.refuses_for = site.mailbox.handle_DATA, {TEAM: "550 no such user"}

    async def take_and_reload(server: Any, session: Any, envelope: Any) -> str:
        task.cancel()
        return await take(server, session, envelope)

    monkeypatch.setattr(site.mailbox, "handle_DATA", take_and_reload)
    async with site.collector():
        task = asyncio.create_task(site.run("10-25T12:00", "10-27T00:00", to=[BOSS, TEAM]))
        with pytest.raises(asyncio.CancelledError):
            await task
    await site.run("10-26T07:01", "10-27T00:00", to=[BOSS, TEAM])
    (mail,) = site.mailbox.mails
    assert "fivenines-2026-W43.xlsx is too large" in mail.get_body().get_content()


@pytest.mark.slow
async def test_an_alarm_engine_catches_up_lists_and_serves_its_report(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The bucket gets the same files, and ``fivenines report --send`` mails any week at once."""
    import boto3

    monkeypatch.setattr(weekly, "START_DELAY_SECONDS", 0)
    for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_EC2_METADATA_DISABLED"):
        monkeypatch.setenv(name, "true")
    with s3_server(HOST) as endpoint:
        s3 = boto3.client("s3", endpoint_url=endpoint, region_name="us-east-1")
        s3.create_bucket(Bucket="reports")
        to = [{"bucket": "s3://reports/weekly/", "endpoint_url": endpoint}, BOSS]
        await site.run("10-24T12:00", "10-25T00:00", to=to)
        engine = started(process.run, site.config(to=to), process.Ports(clock=lambda: utc("10-27T12:00")))
        async with site.collector(), engine as url, aiohttp.ClientSession(url) as http, asyncio.timeout(300):
            while [BOSS] not in site.mailbox.reached:
                await asyncio.sleep(0.1)
            listed = await (await http.get("/v1/reports")).json()
            (one,) = listed["reports"]
            assert listed["next_at"] == utc("11-02T07:00")
            assert one["headline"].startswith("shop has no verdict, because it was not monitored from 19 Oct")
            assert len(one["files"]) == 3
            for name in one["files"]:
                served, kept = (
                    await http.get(f"/v1/reports/2026-W43/{name}"),
                    s3.get_object(Bucket="reports", Key=f"weekly/{name}"),
                )
                assert (await served.read(), served.content_type) == (kept["Body"].read(), kept["ContentType"])
            assert (await http.get("/v1/reports/2026-W43/mail.txt")).status == 404
            site.config(to=[TEAM])
            words = ("-m", "fivenines", "report", "--week", "2026-W41", "--send")
            command = await asyncio.create_subprocess_exec(sys.executable, *words, cwd=site.folder)
            assert await command.wait() == 0
    assert site.mails[site.mailbox.reached.index([TEAM])][0] == "W41"


@pytest.mark.slow
async def test_tables_that_are_counted_in_columns_are_in_the_report(tmp_path: Path) -> None:
    """Sealed and open intervals of all hosts add up by table, and the day before stays out."""
    day, now = Period.parse("2026-10-20"), 0.0
    config = CollectorConfig(host=HOST, port=free_port(HOST), data_dir=tmp_path)
    for now in (day.start - 100.0, day.start + 100.0, day.start + 400.0):
        async with (
            started(collecting.run, config, collecting.Ports(clock=lambda at=now: at)) as url,
            CounterSender(url, host="lb", zone="az1", clock=lambda at=now: at) as sender,
        ):
            for host, table, outcome in (
                ("a", "orders", "success"),
                ("b", "orders", "timeout"),
                ("a", "carts", "success"),
            ):
                series = make_series(source=Source.CUSTOMER, host=host, resource=table)
                sender.outgoing.add(outcome, sender.outgoing.number(series), 5)
            await sender.flush()
    with contextlib.closing(CounterStorage(tmp_path / "counters", AdmissionLimits())) as storage:
        storage.finish_sealing(storage.seal(day.start, *storage.begin_sealing(day.start)))
        storage.write_checkpoint(storage.begin_checkpoint(forget_before=0))
    async with started(collecting.run, config, collecting.Ports(clock=lambda: now)) as url:
        order = Order(CfaConfig(collector=url, counters_feed=url), ReportConfig(), day, day.end, [])
        output = await run_in_child("as_json", order, {})
    report = json.loads(output.body)
    assert [(one["scope"], one["n"], one["bad"]) for one in report["totals"]] == [("orders", 20, 10), ("carts", 10, 0)]
    assert report["provisional"]


@pytest.mark.slow
async def test_a_quota_pauses_the_mail_and_loses_no_report(site: Site) -> None:
    report = {"to": [BOSS, TEAM], "public": True, "services": ["shop"], "formats": ["html"]}
    site.mailbox.refuses = "550 5.4.5 Daily user sending quota exceeded"
    async with site.collector():
        with pytest.raises(ReportFailed, match=r"5\.4\.5.*team@example.org.*has reached a quota"):
            await site.run("10-25T12:00", "10-26T12:00", **report)
        site.mailbox.refuses = None
        await site.run("10-27T12:00", "10-27T12:05", **report)
    assert site.mailbox.reached == [[BOSS], [TEAM]]


@pytest.mark.parametrize(("is_public", "host"), [(True, "bulk.example"), (False, HOST)])
async def test_only_a_public_report_uses_the_customers_own_server(site: Site, is_public: bool, host: str) -> None:
    config = site.config(public=is_public, services=["shop"], formats=["html"])
    own = config.mail_server.model_copy(update={"host": "bulk.example", "security": "tls"})
    config = config.model_copy(update={"own_customer_mail_server": own})
    ((receiver, _),) = receivers.list_receivers(config, config.all_reports[0])
    assert receiver.smtp.host == host
