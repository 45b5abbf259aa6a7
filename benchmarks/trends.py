"""``fivenines trends`` over a year of 200 services that are probed once a minute: time and peak memory of the command.

    python -m benchmarks.trends [FOLDER]    # with a folder, the year is written there once and kept

The year is stored in both ways in which a collector keeps one: all in SQLite, which is the default with ``services``,
and as the Parquet history with the last eight days in SQLite too. Each service blips twice a week and pages once a
month; these incidents and outages are copies of what the real evaluator emits, moved in time.
"""

import asyncio
import dataclasses
import json
import os
import sqlite3
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import msgspec
import numpy as np

from benchmarks.figures import Result
from cfa.engine import snapshots
from cfa.incidents.incident import Incident
from cfa.state.database import Commit, EngineDatabase, Snapshot
from cfa.uptime.record import RecordedOutage, WatchedTime
from collector import process
from collector.history import bookkeeping, layout
from collector.history.arrow import DimensionCodes
from collector.history.reading import History
from collector.history.storage import open_storage
from collector.history.writing import HistoryWriter, SealedTable
from collector.ledger import columns, schema
from collector.ledger.ledger import Ledger
from collector.ledger.rollup import to_summary_series
from fivenines.config import load
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Source
from fivenines_core.wire.counts import OUTCOMES
from fivenines_core.wire.series import Series
from tests.cfa.detectors.checks.story import Story, down
from tests.cfa.world import START
from tests.ports import free_port

SERVICES, DAYS, LOCAL_DAYS, DAY = 200, 371, 8, 86_400
END = 1_798_416_000 - 14 * DAY
"""Monday 14 December 2026, 00:00 UTC."""
NAMES = [f"service-{number:03}" for number in range(SERVICES)]
BLIPS_A_DAY, PAGES_A_DAY = 2 / 7, 1 / 30
GOOD, BAD, LATENCY = 2 + OUTCOMES.index(Outcome.SUCCESS), 2 + OUTCOMES.index(Outcome.SERVER_FAULT), 2 + len(OUTCOMES)


def all_series() -> list[Series]:
    """Each service's planned probes, then each one's retries, and then the same as a sealed interval's summary has them."""
    probe = {"source": Source.CANARY, "host": "local-canary-1", "zone": "local", "connection": Connection.FRESH}
    series = [
        Series(operation=OperationClass.CHECK, resource=name, check=name, level=level, **probe)
        for level in (Level.ATTEMPT, Level.CONFIRM)
        for name in NAMES
    ]
    return [*series, *map(to_summary_series, series)]


def interval(failures: np.ndarray, dice: np.random.Generator) -> columns.Table:
    """Five probes of each service, of which ``failures`` fail and are retried. The latency varies over two buckets."""
    failing, services = np.flatnonzero(failures), np.arange(SERVICES)
    table = np.zeros((columns.COLUMNS, SERVICES + len(failing)), dtype=np.int64)
    table[0] = np.concatenate([services, SERVICES + failing]) + 1
    table[GOOD, :SERVICES], table[BAD] = 5 - failures, np.concatenate([failures, 3 * failures[failing]])
    slower = dice.binomial(5 - failures, 0.2)
    table[LATENCY + 3 + services % 5, services], table[LATENCY + 4 + services % 5, services] = (
        5 - failures - slower,
        slower,
    )
    return table


def store_locally(database: sqlite3.Connection, sealed: SealedTable) -> None:
    """Write an interval to SQLite as sealing does."""
    summary = sealed.table.copy()
    summary[0] += 2 * SERVICES
    row = (sealed.start, sealed.sealed_at, columns.pack_table(summary), columns.pack_table(sealed.table))
    database.execute("INSERT INTO sealed VALUES (?, 1, ?, ?, ?, 'first')", row)


def template(seconds: int) -> tuple[str, RecordedOutage]:
    """The incident's JSON and the record that the evaluator makes of an outage of the service NAME."""
    story = Story({"zzname": {"page_after": "20s"}})
    story.run(30)
    story.run(seconds, down("zzname"))
    story.run(60)
    (incident,) = story.evaluator.incidents()
    (outage,) = story.evaluator.recorder.outages["zzname"].values()
    return msgspec.json.encode(incident).decode(), outage


def moved(text: str, outage: RecordedOutage, name: str, at: int) -> tuple[Incident, RecordedOutage]:
    """The template's incident and outage for this service and time."""

    def shift(number: str | float) -> float:
        return float(number) + (at - START - 30) * (abs(float(number) - START) < DAY)

    incident = Incident.from_json(json.loads(text.replace("zzname", name), parse_float=shift))
    key = f"i-{at}-{name}"
    stretches = tuple(one._replace(start=shift(one.start), end=shift(one.end)) for one in outage.stretches)
    return dataclasses.replace(incident, id=key), msgspec.structs.replace(
        outage, id=key, incident=key, service=name, started_at=shift(outage.started_at), stretches=stretches
    )


def snapshot() -> Snapshot:
    """The state of an engine that has watched every service all year, but for a minute each month."""
    story, start = Story({name: {} for name in NAMES}), END - DAYS * DAY
    story.run(3)
    running = [(at, min(END, at + 30 * DAY - 60)) for at in range(start, END, 30 * DAY)]
    story.evaluator.recorder.watched = WatchedTime(running, {name: [(start, END)] for name in NAMES})
    return Snapshot(cursor=0, received_at=END, judgement=snapshots.dump(story.evaluator), answered=b"")


def write_year(folder: Path) -> None:
    """Write the state folder and the configuration; with a history if the folder is called ``parquet``."""
    has_history = folder.name == "parquet"
    state, dice, templates = (
        folder / ".fivenines",
        np.random.default_rng(1),
        {1: template(8), 2: template(70), 5: template(300)},
    )
    ledger, history = Ledger(state / "collector"), History(open_storage(str(state / "collector" / "history")))
    dimensions, writer = DimensionCodes(), HistoryWriter(history.storage)
    dimensions.add_series(all_series())
    with ledger.transaction() as database, EngineDatabase(state / "cfa" / "cfa.sqlite") as engine_database:
        for number, series in enumerate(all_series(), 1):
            database.execute(schema.ADD_SERIES, (number, *(getattr(series, name) for name in schema.SERIES_COLUMNS)))
        for day in range(END - DAYS * DAY, END, DAY):
            odds = np.array([BLIPS_A_DAY, PAGES_A_DAY / 2, PAGES_A_DAY / 2]) / 288
            failures = dice.choice([0, *templates], (288, SERVICES), p=[1 - odds.sum(), *odds])
            sealed = [
                SealedTable(day + 300 * step, 1, day + 300 * step + 900.0, "first", interval(failures[step], dice))
                for step in range(288)
            ]
            if has_history:
                write_day(database, writer, history, dimensions, sealed)
            for version in sealed if not has_history or day >= END - LOCAL_DAYS * DAY else ():
                store_locally(database, version)
            copies = [
                moved(*templates[failures[step, n]], NAMES[n], day + 300 * step)
                for step, n in np.argwhere(failures).tolist()
            ]
            incidents = tuple((one.opened_at, one) for one, _ in copies)
            engine_database.apply(Commit(incidents=incidents, outages=tuple(outage for _, outage in copies)), day)
            print(f"\r  day {DAYS - (END - day) // DAY + 1} of {DAYS}", end="", file=sys.stderr)
        engine_database.apply(Commit(snapshot=snapshot()), END)
    print(file=sys.stderr)
    ledger.close()
    history.close()
    services = {
        name: {"url": f"http://{name}.example/", "every": "1m", "objective": "99.9 %", "page_after": "20s"}
        for name in NAMES
    }
    settings = {"time_zone": "Europe/Berlin", "services": services, "collector": {"history": {"enabled": has_history}}}
    (folder / "fivenines.yaml").write_text(json.dumps(settings))


def write_day(
    database, writer: HistoryWriter, history: History, dimensions: DimensionCodes, sealed: list[SealedTable]
) -> None:
    """Export a day's hours and then its roll-ups, as the collector does."""
    day = sealed[0].start
    for first in range(0, 288, 12):
        position, hour = bookkeeping.next_chain_position(database), sealed[first].start
        manifest = writer.write_hour(position, hour, 1, sealed[first : first + 12], dimensions, at=hour + 4500.0)
        history.add(manifest)
        bookkeeping.record_manifest(
            database, path=layout.hour_manifest_path(hour, position.ledger, 1), manifest=manifest
        )
    position = bookkeeping.next_chain_position(database)
    versions, rollups = (
        history.catalog.newest_of_day(position.ledger, day),
        history.build_day_rollups(position.ledger, day),
    )
    manifest = writer.write_day(position, day, 1, versions, rollups, at=day + 91_000.0)
    history.add(manifest)
    bookkeeping.record_manifest(database, path=layout.day_manifest_path(day, position.ledger, 1), manifest=manifest)


def resident_bytes(pid: int) -> int:
    """The memory of a process and its children together. The libraries that they share count once."""
    try:
        pages = int(Path(f"/proc/{pid}/statm").read_text().split()[1])
        for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            _, resident, shared, *_ = map(int, Path(f"/proc/{child}/statm").read_text().split())
            pages += resident - shared
    except OSError:
        return 0
    return pages * os.sysconf("SC_PAGE_SIZE")


def command(folder: Path, label: str) -> dict[str, float]:
    """Run the command as a user does, and check that it saw the whole year."""
    arguments = ["trends", "--weeks", str(DAYS // 7), "--until", "2026-12-13", "--json"]
    environment = os.environ | {"PYTHONPATH": str(Path(__file__).parents[1])}
    with tempfile.TemporaryFile() as output:
        began = time.perf_counter()
        child = subprocess.Popen(
            [sys.executable, "-m", "fivenines", *arguments], cwd=folder, stdout=output, env=environment
        )
        peak = 0
        while not (ended := os.wait4(child.pid, os.WNOHANG))[0]:
            peak = max(peak, resident_bytes(child.pid))
            time.sleep(0.05)
        _, status, usage = ended
        seconds, child.returncode = time.perf_counter() - began, status
        output.seek(0)
        services = json.load(output)["services"]
    assert len(services) == SERVICES
    assert all(one["downtime_seconds"] and not one["uptime_estimated"] for one in services)
    assert all(
        one["good"] + one["bad"] == (DAYS * 24 - 1) * 60 for one in services
    )  # Berlin's day ends an hour earlier
    return {
        f"{label}_s": seconds,
        f"{label}_cpu_s": usage.ru_utime + usage.ru_stime,
        f"{label}_peak_mb": max(peak, usage.ru_maxrss * 1024) / 1e6,
    }


async def over_http(folder: Path) -> dict[str, float]:
    """The same from another folder, through a running collector. The incidents still come from the engine's file."""
    own = {"port": free_port("127.0.0.1"), "data_dir": folder / ".fivenines" / "collector"}
    config = load(folder / "fivenines.yaml").collector.model_copy(update=own)
    collector = process.build(config, process.Ports())
    with tempfile.TemporaryDirectory() as elsewhere:
        settings = json.loads((folder / "fivenines.yaml").read_text())
        settings["cfa"] = {
            "collector": f"http://127.0.0.1:{config.port}",
            "data_dir": str(folder / ".fivenines" / "cfa"),
        }
        await asyncio.to_thread(Path(elsewhere, "fivenines.yaml").write_text, json.dumps(settings))
        began = time.process_time()
        async with process.Ports().listen(collector):
            figures = await asyncio.to_thread(command, Path(elsewhere), "http")
    await collector.close()
    return figures | {"http_collector_cpu_s": time.process_time() - began}


def measure(root: Path) -> Result:
    """Write each year unless it is there, in a process of its own: a child's peak memory starts from its parent's."""
    figures = {}
    for name in ("sqlite", "parquet"):
        if not (root / name / "fivenines.yaml").exists():
            program = "import sys, pathlib, benchmarks.trends as b; b.write_year(pathlib.Path(sys.argv[1]))"
            subprocess.run([sys.executable, "-c", program, root / name], cwd=Path(__file__).parents[1], check=True)
        figures |= sorted((command(root / name, name) for _ in range(3)), key=lambda run: run[f"{name}_s"])[1]
    figures |= asyncio.run(over_http(root / "sqlite")) | {"load": os.getloadavg()[0]}
    return Result(name="trends", figures=figures, ratio=None, against="nothing: the goal is 10 s and 500 MB")


def run() -> Result:
    """Write the year into a temporary folder, and measure."""
    with tempfile.TemporaryDirectory(prefix="fivenines-trends-") as folder:
        return measure(Path(folder))


if __name__ == "__main__":
    print((measure(Path(sys.argv[1]).absolute()) if sys.argv[1:] else run()).figures)
