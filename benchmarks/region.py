"""A region in virtual time: canaries at their cadence, the collector's own board, the close watch, and the whole judgement.

Three zones with one canary host each ask each zone × endpoint at a cadence; one of the twelve is hurt. What a host sees fail
arrives at once, successes in one-second batches; whoever is asked to look has its answer in 60 ms.
"""

import heapq
import itertools
from typing import Any

import numpy as np

from canary.dynamodb.extra_probes import CloseWatch
from canary.schedule.plan import Cell
from cfa.config import CfaConfig
from cfa.config.policy import SECONDS_PER_YEAR
from cfa.engine.evaluator import Evaluator
from collector.api.confirmation_requests import ConfirmationBoard
from fivenines_core.wire.categories import Connection, Level, OperationClass, Outcome, Phase, Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.observation import Observation
from fivenines_core.wire.series import FeedEntry, Reading, Series

START = 1_795_000_000.0
ZONES = ("az1", "az2", "az3")
ENDPOINTS = ("standard", "fips", "dualstack", "account")
HURT = ("az2", "standard")
FLEET_UPDATES_PER_SECOND = 10_000
CALM_SECONDS = 90.0
LOOKED_SECONDS, TOLD_SECONDS = 0.06, 0.005
ASKS_PER_MINUTE = 12
LOOK_SECONDS = 0.1
CELLS = {name: Cell(i, name, OperationClass.WRITE, Connection.POOLED) for i, name in enumerate(ENDPOINTS)}

Place = tuple[str, str, str]
"""Observer's zone, router's zone, endpoint."""


class Region:
    """One run. ``evident_at``, ``opened_at``, ``paged_at``: seconds after the failure began; infinite before.

    ``burst``: other zones look at once; ``close``: looks a second of each host at what has failed lately.
    ``ends``: so many seconds after the page the failure is over, and the run goes on until that is told: ``resolved_after``.
    """

    def __init__(
        self,
        share: float,
        cadence: float,
        seed: int,
        *,
        burst: bool,
        close: float = 0.0,
        objective: float = 0.9999,
        ends: float | None = None,
    ) -> None:
        self._rng = np.random.default_rng([seed, round(share * 100), round(cadence * 10)])
        self._share, self._cadence = share, cadence
        self._board = ConfirmationBoard(ASKS_PER_MINUTE if burst else 0, 0)
        settings = {"false_pages_per_year": 1.0, "objectives": {"default": objective}}
        self._judgement = Evaluator(CfaConfig.model_validate(settings))
        # One region of a large fleet: the threshold is that of 10,000 nodes with one probe a second each.
        self._judgement.statistics.evidence.updates_per_year = lambda: FLEET_UPDATES_PER_SECOND * SECONDS_PER_YEAR  # type: ignore[method-assign]
        self._due: list[tuple[float, int, str, Any]] = []
        self._order = itertools.count()
        self._well: dict[str, dict[tuple[Series, int], int]] = {zone: {} for zone in ZONES}
        self._watches = {zone: CloseWatch(close) for zone in ZONES}
        self._turn = itertools.count(seed)
        self._ends, self._over_at = ends, float("inf")
        self.asks = self.looks = 0
        self.evident_at = self.opened_at = self.paged_at = self.resolved_after = float("inf")
        self.scope: dict[str, str] = {}
        if close:
            self._later(0.0, "watch", None)
        for place in itertools.product(ZONES, ZONES, ENDPOINTS):
            self._later(-CALM_SECONDS + float(self._rng.uniform(0, cadence)), "tick", place)
        for i, zone in enumerate(ZONES):
            self._later(-CALM_SECONDS + 1.0 + i * 0.01, "flush", zone)

    def _later(self, at: float, what: str, about: Any) -> None:
        heapq.heappush(self._due, (at, next(self._order), what, about))

    def run(self, seconds: float) -> None:
        """Until the page (or its end, when that is wanted), or for so long."""
        while self._due and (self.resolved_after if self._ends is not None else self.paged_at) == float("inf"):
            at, _, what, about = heapq.heappop(self._due)
            if at > seconds:
                return
            if what == "tick":
                self._probe(at, about, Level.ATTEMPT)
                self._later(at + self._cadence, "tick", about)
            elif what == "look":
                self._probe(at, about, Level.CONFIRM)
            elif what == "watch":
                self._look_closely(at)
            elif what == "fail":
                self._tell(at, *about)
            else:
                self._flush(at, about)

    def _probe(self, at: float, place: Place, level: Level) -> None:
        observer, router_zone, endpoint = place
        series = Series(
            source=Source.CANARY, host=f"{observer}-canary-1", zone=observer, operation=OperationClass.WRITE, resource="canary", check=endpoint,
            connection=Connection.POOLED, address=f"{router_zone}-router-1", address_zone=router_zone, level=level,
        )  # fmt: skip
        if 0 <= at < self._over_at and (router_zone, endpoint) == HURT and self._rng.random() < self._share:
            self._later(at + TOLD_SECONDS, "fail", (series, at))
            if level is Level.CONFIRM:
                self._watches[observer].failed(CELLS[endpoint], router_zone, at)
        else:
            key = (series, int(START + at))
            self._well[observer][key] = self._well[observer].get(key, 0) + 1

    def _tell(self, at: float, series: Series, asked: float) -> None:
        failure = Observation(
            at=START + asked, check=series.check or "", connection=Connection.POOLED, operation=series.operation, resource="canary",
            outcome=Outcome.SERVER_FAULT, reason="http_500", phase=Phase.HTTP, address=series.address, address_zone=series.address_zone, status=500,
        )  # fmt: skip
        reading = Reading(series=series, at=int(START + asked), counts={Outcome.SERVER_FAULT: 1}, failures=(failure,))
        self._step(at, series.zone, (reading,))
        batch = Batch(host=series.host, zone=series.zone, boot="b", sequence=1, sent_at=START + at, readings=(reading,))
        for ask in self._board.create_requests(batch, START + at):
            self.asks += 1
            for watch in self._watches.values():
                watch.failed(CELLS[ask.check], series.address_zone, at)
            for zone in ZONES:
                if zone != ask.zone:
                    self._later(at + LOOKED_SECONDS, "look", (zone, series.address_zone, ask.check))

    def _look_closely(self, at: float) -> None:
        for zone, watch in self._watches.items():
            for look in watch.due(at):
                self.looks += 1
                self._probe(at, (zone, look.address or ZONES[next(self._turn) % 3], look.cell.check), Level.CONFIRM)
        self._later(at + LOOK_SECONDS, "watch", None)

    def _flush(self, at: float, zone: str) -> None:
        well, self._well[zone] = self._well[zone], {}
        readings = tuple(Reading(series=s, at=t, counts={Outcome.SUCCESS: n}) for (s, t), n in well.items())
        self._step(at, zone, readings)
        self._later(at + 1.0, "flush", zone)

    def _step(self, at: float, zone: str, readings: tuple[Reading, ...]) -> None:
        entry = FeedEntry(
            cursor=next(self._order) + 1, received_at=START + at, host=f"{zone}-canary-1", zone=zone, source=Source.CANARY, readings=readings
        )  # fmt: skip
        events = self._judgement.step(entry)
        if self.evident_at == float("inf") and at >= 0:
            intake = self._judgement.statistics
            if float(intake.evidence.log_evidence().max()) >= intake.evidence.log_threshold(1.0):
                self.evident_at = at
        for event in events:
            self.opened_at = min(self.opened_at, at)
            if event.event == "paged" and self.paged_at == float("inf"):
                self.paged_at, self.scope = at, event.incident.scope
                self._over_at = float("inf") if self._ends is None else at + self._ends
            if event.event == "closed" and at >= self._over_at:
                self.resolved_after = min(self.resolved_after, at - self._over_at)
