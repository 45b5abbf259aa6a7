"""The findings of a power-off drill."""

from unittest.mock import AsyncMock, Mock

from fivenines.practice.drills.power_off_run import _PowerOffDrill


async def test_every_bad_key_is_counted(monkeypatch):
    keys = [f"key-{number}" for number in range(70)]
    workload = AsyncMock(keys=keys, history=Mock(operations=[]), successes={}, partitions=[])
    workload.read_back.return_value = keys[:30], keys[30:]
    monkeypatch.setattr(_PowerOffDrill, "_wait_for_recovery", AsyncMock(return_value=({}, 1.0)))
    drill = _PowerOffDrill(
        scenario=Mock(lasts=0),
        zones=AsyncMock(),
        power=AsyncMock(),
        workload=workload,
        watcher=AsyncMock(),
        poll_seconds=1,
        progress=Mock(),
    )
    findings = await drill.run()
    problems = " ".join(findings.problems(durable=True, whole=False))
    assert "30 key(s) could not be read back" in problems
    assert "40 key(s) differ" in problems
