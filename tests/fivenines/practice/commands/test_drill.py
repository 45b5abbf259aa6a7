"""``fivenines drill run`` in real time."""

from contextlib import nullcontext

from typer.testing import CliRunner

from fivenines.cli import app
from fivenines.practice.commands import drill


def test_each_repetition_takes_the_next_seed(tmp_path, monkeypatch):
    seeds = []

    async def run_scenario(*_, seed, progress):
        seeds.append(seed)
        raise drill.DrillFailed("there is no stack")

    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(drill, "find_running", lambda _: None)
    monkeypatch.setattr(drill, "use_or_start_stack", lambda *_: nullcontext())
    monkeypatch.setattr(drill, "run_scenario", run_scenario)
    result = CliRunner().invoke(app, ["drill", "run", "power-off-random", "--seed", "7", "--repeat", "3"])
    assert seeds == [7, 8, 9], result.output
