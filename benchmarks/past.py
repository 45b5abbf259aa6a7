"""Read 30 days of 200 tenants from a real Prometheus and a real VictoriaMetrics, with ``fivenines up``.

    python -m benchmarks.past [--days 2] [--server prometheus] [--kill]

The samples are those of :mod:`benchmarks.past_samples`. Times are from the start of ``up``. A check fails while the past
is read, and once more in a run without ``past``. A tenant's downtime may be off by a tenth or a minute, its *tolerance*.

``BENCH_ROWS`` selects the server, ``prometheus`` or ``victoria-metrics``. ``BENCH_DAYS`` shortens the 30 days.
"""

import argparse
import asyncio
import contextlib
import json
import os
import re
import signal
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import numpy as np
from msgspec import msgpack

from benchmarks.figures import Result, digest
from benchmarks.many_parts import FIVENINES, get, wait_until
from benchmarks.past_samples import COUNTER, TENANTS, Traffic, loaded
from benchmarks.watching import selected
from collector.queries.ledger import LedgerReader
from fivenines_core.model.inventory import BUDGET_SECONDS
from fivenines_core.model.spans import length
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.interval import INTERVAL_SECONDS, interval_of
from fivenines_core.wire.totals import Totals
from tests.collector.ledger.ledger_samples import query
from tests.collector.receivers import RealReceiver
from tests.ports import free_port
from tests.processes import cpu_seconds, memory_bytes, running
from tests.site import Site, site

SERVERS = ["prometheus", "victoria-metrics"]
DAYS = int(os.environ.get("BENCH_DAYS", "30"))

Measured = tuple[dict[str, float], dict[str, str]]


class Installation:
    """A fivenines that counts the service ``api``, and checks the service ``web``."""

    def __init__(self, folder: Path, source: dict[str, str], web: Site, hook: Site) -> None:
        self.ledger = folder / "state" / "collector"
        self._folder = folder
        self._web = web
        self._hook = hook
        self._ports = {component: free_port() for component in ("collector", "cfa", "console")}
        counters = {"total": COUNTER, "bad": 'code=~"5.."', "part": "tenant", **source}
        config = {
            "services": {"api": {"objective": "99.9 %", "counters": counters}, "web": {"checks": web.url()}},
            "notify": {"webhook": hook.url()},
            "state_dir": str(folder / "state"),
            "canary": {"admin_ports": {"local": free_port()}},
            **{component: {"port": port} for component, port in self._ports.items()},
        }
        (folder / "fivenines.yaml").write_text(json.dumps(config), encoding="utf-8")

    @contextlib.contextmanager
    def up(self) -> Iterator[int]:
        """Run it, and yield its process id after a few probes."""
        command = [*FIVENINES, "up", "--quiet", "--config", str(self._folder / "fivenines.yaml")]
        probes = self._web.asked
        with running(command, self._folder / "output") as pid:
            wait_until(lambda: self._web.asked > probes + 3)
            yield pid
        log = (self._folder / "state" / "logs" / "fivenines.log").read_text(encoding="utf-8")
        assert "Traceback" not in log, log

    def bookmarks(self) -> dict[str, Any]:
        """Return the ledger's bookmarks by name."""
        return {name: msgpack.decode(body) for name, body in query(self.ledger, "SELECT name, body FROM bookmarks")}

    def percent_read(self) -> int:
        """Return how much of the past is stored."""
        bookmarks = self.bookmarks()
        for name, owed in bookmarks.items():
            if name.startswith("owed"):
                return int(100 - 100 * length(owed["spans"]) / owed["total_seconds"])
        return 100 if "judged" in bookmarks else 0

    def seconds_to_page(self) -> float:
        """Break the checked service, and return the time from its first failed probe to the page."""

        def pages() -> list[float]:
            return [at for at, body in self._hook.posts if body["notify"] == "trigger" and '"web"' in json.dumps(body)]

        self._web.status = 500
        wait_until(pages)
        self._web.status = 200
        assert self._web.failed_at is not None
        return pages()[0] - self._web.failed_at

    def tenants(self) -> Any:
        """Return the API's figures of all tenants."""
        return json.loads(get(self._ports["cfa"], f"/v1/services/api/parts?limit={TENANTS}"))


@contextlib.contextmanager
def installed(**source: str) -> Iterator[Installation]:
    """Yield an installation in a temporary folder."""
    with tempfile.TemporaryDirectory(prefix="fivenines-past-") as folder, site() as web, site() as hook:
        yield Installation(Path(folder), source, web, hook)


def downtime_errors(shown: Any, traffic: Traffic, since: float) -> dict[str, float]:
    """Compare the API's downtimes with the truth."""
    by_tenant = {part["part"]: part["downtime_seconds"] for part in shown["parts"]}
    truth = traffic.downtime(max(since, shown["computed_at"] - BUDGET_SECONDS), shown["computed_at"])
    errors = np.abs([by_tenant[f"t{tenant}"] for tenant in range(TENANTS)] - truth)
    return {
        "worst_error_s": float(errors.max()),
        "worst_error_of_tolerance": float((errors / np.maximum(60, truth / 10)).max()),
    }


def count_errors(installation: Installation, traffic: Traffic) -> dict[str, float]:
    """Compare the ledger of a stopped installation with the truth, by tenant and outcome. It has live counts too."""
    bookmarks = installation.bookmarks()
    span = (bookmarks["planned"]["since"], bookmarks["counted"])
    good, failed = np.sum(traffic.counts(*span), axis=2)
    hidden = traffic.hidden_failures(*span)
    stored = np.zeros((2, TENANTS), np.int64)
    columns = [OUTCOMES.index(Outcome.SUCCESS), OUTCOMES.index(Outcome.SERVER_FAULT)]
    with contextlib.closing(LedgerReader(installation.ledger)) as reader:
        totals = asyncio.run(reader.totals("tables", traffic.times[0].item(), time.time()))
    for key, rows in zip(totals.keys, totals.rows_by_key(), strict=False):
        if tenant := re.fullmatch(r"api/t(\d+)", key.resource or ""):
            stored[:, int(tenant[1])] += totals.take(rows).counts[columns].sum(axis=1)
    return {
        "true_requests": int(good.sum() + failed.sum()),
        "stored_requests": int(stored.sum()),
        "hidden_by_restarts": int(hidden.sum()),
        "otherwise_miscounted": int(np.abs(stored - [good, failed - hidden]).sum()),
    }


def stored_answers(installation: Installation, traffic: Traffic) -> dict[str, str]:
    """Return digests of the counts and slots in the ledger of a stopped installation."""
    since, until = traffic.always_read
    with contextlib.closing(LedgerReader(installation.ledger)) as reader:
        counts = asyncio.run(reader.totals("tables", since, until))
        slots = asyncio.run(reader.totals("slots", since, until))
    # Up to 0.5.0, a series' first failures after a restart got slots only if a range happened to begin between the two.
    # So two runs differ in the intervals that those samples cover.
    booked_in = [interval_of(at - 1) for at in traffic.first_failures().tolist()]
    unequal = booked_in + [start - INTERVAL_SECONDS for start in booked_in]
    slots = slots.take(~np.isin(slots.start, unequal))
    return {"counts": digest_of_rows(counts, since), "slots": digest_of_rows(slots, since)}


def digest_of_rows(totals: Totals, since: int) -> str:
    """Return a digest of the rows of the service ``api``, with their times counted from ``since``."""
    by_table = {}
    for key, rows in zip(totals.keys, totals.rows_by_key(), strict=False):
        if rows.size and (key.resource or "").startswith("api/"):
            own = totals.take(rows)
            by_table[key.resource] = digest(
                sorted(zip((own.start - since).tolist(), own.counts.T.tolist(), strict=True))
            )
    return digest(by_table)


def measure(server: RealReceiver, traffic: Traffic, days: int, *, kill: bool) -> Measured:
    """Return the figures and the answers of one server."""
    assert server.process is not None
    url = server.base
    figures: dict[str, float] = {}
    with installed(prometheus=url) as idle, idle.up():
        figures["page_idle_s"] = idle.seconds_to_page()
    with installed(prometheus=url, past=f"{days}d") as installation:
        began = time.time()
        server_cpu_before = cpu_seconds((server.process.pid,))
        with contextlib.ExitStack() as stack:
            pid = stack.enter_context(installation.up())
            wait_until(installation.percent_read)
            figures["page_meanwhile_s"] = installation.seconds_to_page()
            figures["paged_at_percent"] = installation.percent_read()
            if kill:
                wait_until(lambda: installation.percent_read() >= 50)
                figures["killed_at_percent"] = installation.percent_read()
                os.kill(pid, signal.SIGKILL)
                stack.close()
                pid = stack.enter_context(installation.up())
            wait_until(lambda: installation.percent_read() == 100)
            read_at = time.time()
            figures |= {"read_s": read_at - began, "cpu_s": cpu_seconds((pid,)), "mb": memory_bytes((pid,)) / 1e6}
            figures["server_cpu_s"] = cpu_seconds((server.process.pid,)) - server_cpu_before
            wait_until(lambda: (installation.tenants()["computed_at"] or 0) > read_at)
            figures["shown_s"] = time.time() - began
            figures |= downtime_errors(installation.tenants(), traffic, installation.bookmarks()["planned"]["since"])
        if kill:
            with installation.up():
                time.sleep(10)  # it must not read the past again
        return figures | count_errors(installation, traffic), stored_answers(installation, traffic)


async def measure_server(kind: str, days: int, *, kill: bool) -> Measured:
    """Load a server, and measure."""
    async with loaded(kind, days) as (server, traffic):
        return await asyncio.to_thread(measure, server, traffic, days, kill=kill)


def run(servers: Sequence[str] = (), days: int = DAYS, *, kill: bool = False) -> Result:
    """Measure one server after the other."""
    figures = {}
    answers = {}
    for kind in servers or selected("BENCH_ROWS", SERVERS):
        own_figures, own_answers = asyncio.run(measure_server(kind, days, kill=kill))
        figures |= {f"{kind}_{name}": value for name, value in own_figures.items()}
        answers |= {f"{kind}_{name}": answer for name, answer in own_answers.items()}
    table = "\n".join(f"{name:<44}{round(value, 2):>16,}" for name, value in figures.items())
    goal = "nothing: the goal is five minutes, and each downtime within a tenth or a minute"
    return Result(name="past", figures=figures, ratio=None, against=goal, table=table, answers=answers)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--days", type=int, default=DAYS)
    parser.add_argument("--server", choices=SERVERS, action="append")
    parser.add_argument("--kill", action="store_true", help="kill -9 in the middle, and restart once more at the end")
    options = parser.parse_args()
    print(run(options.server or (), options.days, kill=options.kill).table)
