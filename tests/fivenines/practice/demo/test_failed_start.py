"""The error message when a component of the stack fails to start."""

from pathlib import Path
from typing import Any, cast

import pytest

from cluster.config import ClusterConfig
from cluster.config.topology import build
from collector.config import CollectorConfig
from fivenines.config import Config
from fivenines.practice.demo.log_errors import last_errors
from fivenines.practice.demo.stack import Stack, StackFailed
from fivenines.practice.demo.store_component import save_store_settings
from fivenines.practice.demo.supervisor import Supervisor
from fivenines.practice.demo.wiring import stack_components
from tests.ports import free_port


def config_in(folder: Path) -> Config:
    """A stack with ports of its own."""
    names = ("https_port", "transport_port", "admin_port", "metrics_port", "dns_port", "dns_admin_port", "http_port")
    ports: Any = {name: free_port() for name in names}
    store = ClusterConfig(data_dir=folder / "cluster", certificates_dir=folder / "certificates", **ports)
    return Config(cluster=store, collector=CollectorConfig(data_dir=folder / "collector", port=free_port()))


@pytest.mark.slow
@pytest.mark.parametrize(("name", "in_the_way"), [("collector", "collector"), ("zone-az1", "cluster/az1-node-1")])
async def test_a_part_that_cannot_start_ends_the_start_with_its_own_error(
    tmp_path: Path, name: str, in_the_way: str
) -> None:
    """Whether its process ends or goes on trying: the part, the reason and the log are named, and no time-out is waited for."""
    config = config_in(tmp_path)
    (tmp_path / in_the_way).parent.mkdir(exist_ok=True)
    (tmp_path / in_the_way).write_text("a file where a folder should be")
    (tmp_path / "config.json").write_text(config.model_dump_json())
    save_store_settings(tmp_path, config.cluster)
    (tmp_path / "logs").mkdir()
    (tmp_path / "logs" / f"{name}.log").write_text("OSError: of another day\n")
    topology = build(config.cluster, single=False)
    part = next(part for part in stack_components(config, topology) if part.name == name)
    supervisor = Supervisor((part,), tmp_path / "config.json", tmp_path / "logs")
    nothing = cast("Any", None)
    try:
        await supervisor.start(name)
        with pytest.raises(StackFailed) as failure:
            await Stack(config, topology, supervisor, nothing, nothing).until_ready(lambda _line: None)
    finally:
        await supervisor.stop()
    message = str(failure.value)
    assert message.startswith(f"failed: {name}\n")
    assert "File exists" in message
    assert "another day" not in message
    assert str(tmp_path / "logs" / f"{name}.log") in message


def test_the_error_shows_exceptions_and_not_stack_frames() -> None:
    """It takes the exceptions of tracebacks and groups, and the log's errors. Without any, it shows the last line."""
    everyday = "2026-12-18T23:45:10.214Z INFO cluster az1 is connected with az3"
    error = "2026-12-18T23:45:10.215Z ERROR cluster az1-node-1 has failed"
    trace = 'Traceback (most recent call last):\n  File "a.py", line 1, in <module>\n    run()\nOSError: disk full'
    group = """  + Exception Group Traceback (most recent call last):
  |   File "a.py", line 1, in <module>
  | ExceptionGroup: unhandled errors in a TaskGroup (1 sub-exception)
  +-+---------------- 1 ----------------
    | Traceback (most recent call last):
    |   File "b.py", line 2, in run
    | ValueError: no such zone
    +------------------------------------"""
    assert last_errors(f"{error}\n{trace}\n{everyday}") == [error, "OSError: disk full"]
    assert last_errors(group)[-1] == "ValueError: no such zone"
    assert last_errors(f"{everyday}\n{everyday}") == [everyday]
    assert last_errors("") == []
