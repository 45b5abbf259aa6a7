"""A real gateway with a fake collector, and a joined canary in this process."""

import asyncio
import contextlib
from collections import Counter

import yaml

from canary.joining.folder import JoinedFolder, Membership
from canary.joining.process import JoinedCanary
from collector.gateway.boards import Workload
from collector.gateway.certificate import Certificate
from fivenines.config import parse
from fivenines.config.assignments import assignment_for
from fivenines_core.model.join_token import JoinToken
from fivenines_core.wire.categories import Level
from tests.collector.gateway.centre import Centre


def token_of(centre: Centre, secret: str) -> JoinToken:
    return JoinToken(secret, Certificate(centre.config, centre.folder).pin)


def assign(centre: Centre, services: dict, **settings) -> str:
    """Give the location `far` these services, as a reload does, and return the digest."""
    assignment = assignment_for(parse(yaml.safe_dump({"services": services, **settings}), "fivenines.yaml"), "far")
    centre.board.publish({"far": Workload(assignment, frozenset())}, ("local",))
    return assignment.digest


@contextlib.asynccontextmanager
async def joined(state_dir, url, token, environ=None, **options):
    """Run a canary. Yield its task, whose `lines` are what it has printed."""
    folder, lines = JoinedFolder(state_dir), []
    with folder.lock():
        membership = Membership(url=url, token=token.text, **options)
        task = _Task(JoinedCanary(folder, membership, environ or {}, lines.append).run())
        task.lines = lines
        try:
            yield task
        finally:
            if task.cancel():
                with contextlib.suppress(asyncio.CancelledError):
                    await task


class _Task(asyncio.Task):
    lines: list[str]


def reports(collector):
    return [batch.health.report for batch in collector.batches if batch.health and batch.health.report]


def counts(*collectors, level=Level.ATTEMPT):
    """Return the number of results for each check; with a level of None, the extra probes too."""
    total = Counter()
    for reading in (reading for collector in collectors for reading in collector.readings()):
        if level in (None, reading.series.level):
            total[reading.series.check] += sum(reading.counts.values())
    return total
