"""From SLO files to last month's report, with counts that agree with the files' own queries on a real Prometheus."""

import asyncio
import csv
import signal
import subprocess
import time
from datetime import UTC, datetime, timedelta
from itertools import accumulate

import aiohttp
import pytest
import yaml

from tests.collector.receivers import receiver_of
from tests.collector.stored_samples import store
from tests.end_to_end.conftest import FIVENINES, start
from tests.fivenines.importing.slo_documents import events, indicator, openslo, pyrra, rate, sloth
from tests.ports import free_port

pytestmark = [pytest.mark.end_to_end, pytest.mark.proof(part="programs"), pytest.mark.peer("prometheus")]

MONTH_END = datetime.now(UTC).replace(day=1, hour=0, minute=0, second=0, microsecond=0)
MONTH_START = (MONTH_END - timedelta(days=1)).replace(day=1)
START, END = int(MONTH_START.timestamp()), int(MONTH_END.timestamp())
SCRAPES = range(START - 7_180, END, 120)
RESTART = SCRAPES[9_000]
OUTAGE = SCRAPES[5_000:5_020]

ALL, FAILED = 'http_total{job="shop",code!~"4.."}', 'http_total{job="shop",code=~"5.."}'
CALLS, ERRORS = 'calls_total{job="rpc"}', 'call_errors_total{job="rpc"}'
CART, CART_GOOD = 'http_total{job="cart"}', 'http_total{job="cart",code="200"}'
FILES = {
    "sloth.yaml": sloth(events(rate(FAILED), rate(ALL))),
    "pyrra.yaml": pyrra({"ratio": {"errors": {"metric": ERRORS}, "total": {"metric": CALLS}}}, name="rpc"),
    "openslo.yaml": openslo(service="cart", indicator=indicator(good=rate(CART_GOOD), total=rate(CART))),
}


def counter(name, increase, **labels):
    """Return a series whose process restarts once. It goes on until now, since the past is read after a live sample."""
    values = {}
    for scrapes in (range(SCRAPES.start, RESTART, SCRAPES.step), range(RESTART, int(time.time()), SCRAPES.step)):
        values |= zip(scrapes, accumulate(map(increase, scrapes)), strict=True)
    return {"__name__": name, **labels}, values


def failures(at):
    return 400 if at in OUTAGE else int((at - SCRAPES.start) // SCRAPES.step % 7 == 0)


def all_series():
    for instance in ("a:80", "b:80"):
        for job in ("shop", "cart"):
            yield counter("http_total", lambda at: 500 - failures(at), job=job, instance=instance, code="200")
            yield counter("http_total", lambda at: 3, job=job, instance=instance, code="404")
            yield counter("http_total", failures, job=job, instance=instance, code="503")
        yield counter("calls_total", lambda at: 450, job="rpc", instance=instance)
        yield counter("call_errors_total", failures, job="rpc", instance=instance)


async def counts_by_query(session, url):
    """Return each service's requests and failures in the month."""

    async def increase(selector):
        parameters = {"query": f"sum(increase({selector}[{END - START}s]))", "time": END}
        async with session.get(f"{url}/api/v1/query", params=parameters) as response:
            return float((await response.json())["data"]["result"][0]["value"][1])

    return {
        "shop": (await increase(ALL), await increase(FAILED)),
        "rpc": (await increase(CALLS), await increase(ERRORS)),
        "cart": (await increase(CART), await increase(CART) - await increase(CART_GOOD)),
    }


def fivenines(folder, *arguments):
    done = subprocess.run(
        [*FIVENINES, *arguments], cwd=folder, capture_output=True, text=True, timeout=300, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


def counts_in_report(folder):
    fivenines(folder, "report", "--month", f"{MONTH_START:%Y-%m}")
    (file,) = (folder / "reports").rglob("*totals.csv")
    rows = csv.DictReader(file.read_text(encoding="utf-8-sig").splitlines())
    return {row["scope"]: (int(row["n"]), int(row["bad"])) for row in rows if row["scope_kind"] == "service"}


def import_and_report(folder, url, expected):
    """Return the report's counts as soon as the past has been read, or else after eight minutes."""
    ports = {name: {"port": free_port()} for name in ("collector", "cfa", "console")}
    ports["canary"] = {"admin_ports": {"local": free_port()}}
    for name, content in (FILES | {"fivenines.yaml": ports}).items():
        (folder / name).write_text(yaml.safe_dump(content))
    fivenines(folder, "import", *FILES, "--prometheus", url)
    stack = start(folder)
    try:
        deadline = time.monotonic() + 480
        while (counts := counts_in_report(folder)) != expected and time.monotonic() < deadline:
            print(counts)
        return counts
    finally:
        stack.stop(signal.SIGTERM)


@pytest.fixture
async def server(tmp_path):
    """A Prometheus that takes and keeps old samples."""
    prometheus = receiver_of("prometheus", tmp_path / "prometheus")
    prometheus.options = (
        "--storage.tsdb.retention.time=10y",
        "--storage.tsdb.min-block-duration=200d",
        "--storage.tsdb.max-block-duration=200d",
    )
    await prometheus.start()
    yield prometheus
    await prometheus.stop()


async def test_last_months_report_counts_what_the_files_queries_do(server, tmp_path):
    async with aiohttp.ClientSession() as session:
        await store(server, session, all_series())
        by_query = await counts_by_query(session, server.base)
    expected = {service: pytest.approx(counts, rel=0.001) for service, counts in by_query.items()}
    reported = await asyncio.to_thread(import_and_report, tmp_path, server.base, expected)
    print(by_query, reported, sep="\n")
    assert reported == expected
