"""A canary host that reports until it is killed, and logs each observation before submitting it."""

import asyncio
import os
import sys
import time
from pathlib import Path

from canary.client.clock import Clock
from canary.config import CanaryConfig, EndpointConfig
from canary.config.transport import SpoolConfig
from canary.reporting.reporter import Reporter
from canary.reporting.transport_setup import build_result_transport
from canary.schedule.plan import hosts
from tests.canary.reporting.spool_samples import CountsBySeries, series


def config_of(folder: Path, url: str) -> CanaryConfig:
    """Return the settings of one host in one zone that probes one endpoint."""
    return CanaryConfig(
        zones=("z",),
        hosts_per_zone=1,
        endpoints=(EndpointConfig(name="standard", host="a.test"),),
        collectors=(url,),
        deadline_seconds=0.2,
        spool=SpoolConfig(dir=folder / "spool"),
    )


async def main(folder: Path, url: str) -> None:
    """Run until killed."""
    config = config_of(folder, url)
    (host,) = hosts(config)
    way = build_result_transport(config, host, f"{time.time_ns():x}", lambda: None)
    tally = CountsBySeries()
    reporter = Reporter(tally, way.spool, way.transports, Clock(), lambda: None)
    record = os.open(folder / "record", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    began = time.time()
    way.report_absence(config, host, 1, began)
    os.write(record, f"life {way.reported_until or began} {began}\n".encode())
    reporting = asyncio.create_task(reporter.run())
    while True:
        at = time.time()
        os.write(record, f"seen {int(at)} 3\n".encode())
        for _ in range(3):
            tally.success(series(), at, 1.0)
        if int(at * 100) % 7 == 0:
            reporter.flush_now()
        await asyncio.sleep(0.01)
        assert not reporting.done()


if __name__ == "__main__":
    asyncio.run(main(Path(sys.argv[1]), sys.argv[2]))
