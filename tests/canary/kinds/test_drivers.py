"""Behavior common to the kinds of check that need a driver."""

import asyncio
import subprocess
import sys
from pathlib import Path

import pytest
import uvloop

from canary.kinds.database import is_expected
from tests.canary.kinds.connecting import attempts, check_of, reason

pytestmark = pytest.mark.slow
DRIVERS = {"postgres": "asyncpg", "redis": "redis", "grpc": "grpclib"}


def run_python(code):
    return subprocess.check_output([sys.executable, "-c", code], cwd=Path(__file__).parents[3], text=True)


def test_drivers_are_imported_on_demand_and_named_if_missing():
    output = run_python(f"""
import sys
from tests.canary.kinds.connecting import check_of, probe
import canary.running.process, fivenines.cli
checks = [check_of(f"{{scheme}}://host:1") for scheme in {list(DRIVERS)}]
check_of("tcp://host:1").prepare()
print(sorted({{*{list(DRIVERS.values())}, "h2", "google.protobuf"}} & sys.modules.keys()))
sys.modules.update(dict.fromkeys({list(DRIVERS.values())}))
for check in checks:
    try:
        check.prepare()
    except ValueError as error:
        print(str(error).split("`")[1])
""")
    assert output.splitlines() == ["[]", "pip install asyncpg", "pip install redis", "pip install grpclib protobuf"]


@pytest.mark.parametrize(
    "url", ["postgres://{}", "postgres://{}?sslmode=disable", "redis://{}", "rediss://{}", "grpc://{}", "grpcs://{}"]
)
def test_a_silent_server_times_out_and_leaves_no_connection_or_task(url):
    async def scenario():
        connections = asyncio.Queue()
        async with await asyncio.start_server(
            lambda *streams: connections.put_nowait(streams), "127.0.0.1", 0
        ) as server:
            check = check_of(url.format(f"127.0.0.1:{server.sockets[0].getsockname()[1]}"), verify=False)
            seconds = 0.1
            while reason(trace := (await attempts(check, seconds=seconds))[0]) != "deadline":
                assert reason(trace) in ("dns_timeout", "connect_timeout")  # a busy machine
                seconds *= 2
            assert asyncio.all_tasks() == {asyncio.current_task()}
            reader, writer = await asyncio.wait_for(connections.get(), 60)
            await asyncio.wait_for(reader.read(), 60)
            writer.close()

    uvloop.run(scenario())


@pytest.mark.parametrize(
    ("result", "expect", "is_met"),
    [
        ("1.0", 1, True),
        ("1.0", "1", False),
        ("0.1", 0.1, True),
        ("9007199254740993", 9007199254740992, False),
        ("true", True, True),
        ("0", False, True),
        ("", False, False),
        ("29.5", "< 30", True),
        ("-1", ">=0", False),
        ("soon", "!= 0", False),
        ("NaN", "!= 0", False),
        (None, "!= 0", False),
    ],
)
def test_a_result_is_compared_by_the_type_of_the_expectation(result, expect, is_met):
    assert is_expected(result, expect) == is_met
