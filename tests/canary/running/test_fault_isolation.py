"""A check's error, a shortage of file descriptors and a full disk do not affect other work."""

import asyncio
import errno
import os
import sys
from types import SimpleNamespace

import pytest

from canary.client.clock import Clock
from canary.client.faults import Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.trace import Trace
from canary.dynamodb.credentials import NoCredentials, SdkCredentials
from canary.kinds.registry import CanarySection
from canary.kinds.tcp import TcpCheck
from canary.reporting.counts import BatchContent
from canary.reporting.spool import Spool
from canary.reporting.spool_files import DiskStorage
from canary.running import check_worker
from canary.running.check_worker import CheckWorker
from canary.schedule import probe_slots
from canary.schedule.plan import Host
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.wire.categories import Connection, OperationClass
from fivenines_core.wire.series import Unobserved


async def probe_until(names, attempt, is_done, monkeypatch):
    """Run a worker whose probes are ``attempt``, and return each (check, "result" or the reason for none)."""
    monkeypatch.setattr(TcpCheck, "attempt", attempt)
    checks = [{"name": name, "kind": "tcp", "host": "127.0.0.1", "port": 1, "cadence_seconds": 0.05} for name in names]
    config = CanarySection.model_validate({"checks": checks, "spool": {"dir": None}, "deadline_seconds": 30})
    seen = []
    recorder = SimpleNamespace(
        started=lambda intended: intended,
        missed=lambda _: None,
        record=lambda result: seen.append((result.cell.check, "result")),
        unobserved=lambda cell, _, reason: seen.append((cell.check, reason)),
    )
    network = Network(Party("h", "z", "canary"), {}, PathMap(config))
    worker = CheckWorker(config, Host("h", "z", 0), 1, network=network, clock=Clock(), recorder=recorder)
    task = asyncio.create_task(worker.run())
    while not (is_done(seen) or task.done()):
        await asyncio.sleep(0.01)
    assert not task.done()
    task.cancel()
    await asyncio.wait([task])
    worker.close()
    return seen


@pytest.mark.parametrize("error", [RuntimeError, SystemExit, asyncio.CancelledError])
async def test_whatever_a_probe_raises_stays_with_its_check(error, monkeypatch, caplog):
    async def attempt(check, _probe):
        if check.name == "broken":
            raise error
        return Trace()

    def is_done(seen):
        return seen.count(("broken", "canary_fault")) >= 3 and ("fine", "result") in seen

    assert len(set(await probe_until(["broken", "fine"], attempt, is_done, monkeypatch))) == 2
    assert len(caplog.records) <= 1


async def test_waiting_probes_are_bounded_and_the_limit_is_named(monkeypatch):
    monkeypatch.setattr(check_worker, "file_limit", lambda: 120)
    monkeypatch.setattr(probe_slots, "SLOW_SECONDS", 0.02)
    waiting = set()
    acquire = probe_slots.ProbeSlots.acquire

    def acquire_without_stalls(slots, *arguments):
        # On a busy machine, a good probe may take 20 ms too. Its turn would never come, as no probe here times out.
        slots.forget("fine")
        return acquire(slots, *arguments)

    monkeypatch.setattr(probe_slots.ProbeSlots, "acquire", acquire_without_stalls)

    async def attempt(check, probe):
        if check.name != "fine":
            waiting.add(task := asyncio.current_task())
            try:
                await asyncio.Event().wait()
            finally:
                waiting.remove(task)
        return Trace()

    def is_done(seen):
        assert sum(not task.cancelling() for task in waiting) <= probe_slots.MIN_CAPACITY
        reasons = [reason for _, reason in seen]
        return "out_of_files" in reasons and reasons[reasons.index("out_of_files") :].count("result") >= 3

    seen = await probe_until(["fine", *(f"h{n}" for n in range(12))], attempt, is_done, monkeypatch)
    assert {reason for _, reason in seen} == {"result", "out_of_files"}
    assert "120 open files" in INTERNAL_PROBLEMS.reports()[0].detail


def content(count):
    fields = {"connection": Connection.FRESH, "operation": OperationClass.CHECK, "at": 1, "reason": "late"}
    return BatchContent(unobserved=(Unobserved(check="a", count=count, **fields),))


def raising(number):
    def call(*_, **__):
        raise OSError(number, os.strerror(number))

    return call


def test_a_spool_that_cannot_open_its_file_loses_nothing(tmp_path, monkeypatch, caplog):
    spool = Spool("h", "z", "b", storage=DiskStorage(tmp_path, max_bytes=65536))
    spool.add(content(7), None, 1.0, last=True)
    with monkeypatch.context() as patch:
        patch.setattr(type(tmp_path), "open", raising(errno.EMFILE))
        assert spool.next(2.0) is None
    assert spool.next(3.0).batch.unobserved[0].count == 7
    assert not caplog.records
    spool.close()


def test_a_spool_starts_and_sends_on_a_full_disk(tmp_path, monkeypatch):
    first = Spool("h", "z", "one", storage=DiskStorage(tmp_path, max_bytes=65536))
    first.add(content(1), None, 1.0, last=True)
    first.close()
    with monkeypatch.context() as patch:
        patch.setattr(os, "pwrite", raising(errno.ENOSPC))
        spool = Spool("h", "z", "two", storage=DiskStorage(tmp_path, max_bytes=65536))
        spool.add(content(2), None, 2.0, last=True)
        assert [row.count for row in spool.next(3.0).batch.unobserved] == [1, 2]
        assert [(report.kind, report.is_over) for report in INTERNAL_PROBLEMS.reports()] == [("cannot_store", False)]
    spool.acknowledge()
    assert INTERNAL_PROBLEMS.reports()[0].is_over
    spool.close()


@pytest.mark.slow
def test_an_expired_key_from_a_credential_process_is_no_key(tmp_path, monkeypatch):
    (tmp_path / "key").write_text(
        '{"Version": 1, "AccessKeyId": "A", "SecretAccessKey": "x", "Expiration": "2020-01-01T00:00:00Z"}'
    )
    (tmp_path / "config").write_text(f"[profile watch]\ncredential_process = cat {tmp_path}/key\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    with pytest.raises(NoCredentials, match="expired"):
        SdkCredentials("watch").find()


LIMITS = """
import asyncio, os
from canary.protocols.process_group import run_in_group
from fivenines_core.io.open_files import file_limit, raise_file_limit
raise_file_limit()
asyncio.run(run_in_group(("sh", "-c", "ulimit -n"), os.environ, None, output := bytearray()))
print(file_limit(), output.decode())
"""


@pytest.mark.slow
async def test_the_limit_is_raised_but_not_for_commands():
    script = 'ulimit -S -n 200; ulimit -H -n 900; exec "$0" -c "$1"'
    child = await asyncio.create_subprocess_exec("sh", "-c", script, sys.executable, LIMITS, stdout=-1)
    assert (await child.communicate())[0].split() == [b"900", b"200"]
