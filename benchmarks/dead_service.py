"""The collector's folder after a month in which one service failed a probe or a retry every two seconds.

The collector's own code stores, seals, thins and deletes, in virtual time. Until the feed's last six hours, an hour's
failures arrive as one batch, which leaves the same rows behind and is faster.
"""

import contextlib
import tempfile
from pathlib import Path

from benchmarks.figures import Result
from collector.config import CollectorConfig
from collector.ledger.housekeeping import DELETE_BATCH_ROWS, delete_expired, thin_failures
from collector.ledger.ledger import Ledger
from collector.ledger.thinning import Thinning
from collector.ledger.upkeep import release_pages
from collector.verify import verify
from fivenines_core.wire.categories import Connection, OperationClass, Outcome, Phase, Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import Health, Reading, Series

START, HOUR, HOURS, EVERY_SECONDS = 1_795_392_000, 3600, 30 * 24, 2
HOST, ZONE = "local-canary-1", "local"
SERIES = Series(
    source=Source.CANARY,
    host=HOST,
    zone=ZONE,
    operation=OperationClass.CHECK,
    resource="shop",
    check="shop",
    connection=Connection.FRESH,
)


def _failure(at: int) -> Observation:
    return Observation(
        at=at + 0.123456,
        check="shop",
        connection=Connection.FRESH,
        operation=OperationClass.CHECK,
        resource="shop",
        outcome=Outcome.SERVER_FAULT,
        reason="http_503",
        phase=Phase.HTTP,
        peer="192.0.2.10",
        status=503,
        detail="503 Service Unavailable",
        total_ms=at % 977 / 7,
        asked="GET https://shop.example/health",
    )


def _batch(sequence: int, since: int, seconds: int) -> Batch:
    step = min(seconds, 300)
    readings = tuple(
        Reading(
            series=SERIES,
            at=start,
            counts={Outcome.SERVER_FAULT: step // EVERY_SECONDS},
            failures=tuple(map(_failure, range(start, start + step, EVERY_SECONDS))),
        )
        for start in range(since, since + seconds, step)
    )
    health = Health(host=HOST, zone=ZONE, at=since, untrusted=False)
    return Batch(host=HOST, zone=ZONE, boot="b", sequence=sequence, sent_at=since, readings=readings, health=health)


def _keep_house(ledger: Ledger, config: CollectorConfig, at: float) -> None:
    ledger.seal(at=at, after_seconds=config.seal_after_seconds, reopened=True, limit=1000)
    while delete_expired(ledger, config=config, at=at) >= DELETE_BATCH_ROWS:
        pass
    thinning = Thinning(config.failure_bytes_max)
    while thin_failures(ledger, thinning=thinning):
        pass
    while release_pages(ledger):
        pass


def run() -> Result:
    """Raises AssertionError if the ledger does not verify."""
    config, sequence = CollectorConfig(), 0
    with tempfile.TemporaryDirectory() as name, contextlib.closing(Ledger(Path(name))) as ledger:
        for hour in range(HOURS):
            since, seconds = START + hour * HOUR, HOUR if hour < HOURS - 6 else EVERY_SECONDS
            starts = range(since, since + HOUR, seconds)
            ledger.apply([_batch(sequence + n, at, seconds) for n, at in enumerate(starts, 1)], at=since + HOUR)
            sequence += len(starts)
            if hour % 24 == 23:
                _keep_house(ledger, config, since + HOUR + 1)
        assert not verify([(Path(name), None)]).findings
        size = sum(path.stat().st_size for path in Path(name).iterdir())
        with ledger.transaction() as database:
            (kept,) = database.execute("SELECT count(*) FROM failures").fetchone()
    figures = {"disk_mb": size / 1e6, "failures": HOURS * HOUR / EVERY_SECONDS, "failures_kept": kept}
    return Result(name="dead-service", figures=figures, ratio=None, against="nothing")
