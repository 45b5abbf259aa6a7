"""A simulated centre that can lose contact with its locations."""

import zlib
from dataclasses import replace

import pytest
from msgspec import structs

from cfa.api.public.impact import impact_of
from cfa.reports.generating.stored_incidents import read_incidents
from cfa.state.database import Commit, EngineDatabase
from cfa.uptime.calculator import UptimeCalculator
from collector.ledger.ledger import Ledger
from fivenines_core.wire.categories import Outcome
from fivenines_core.wire.codec import Batch, decode_feed
from fivenines_core.wire.counts import counts_of
from fivenines_core.wire.series import Health
from tests.cfa.detectors.fleet.story import FleetStory
from tests.cfa.world import START, ZONES
from tests.collector.ledger import packed_rows

CUT, BACK = 120, 420


class Centre(FleetStory):
    """The centre's ``local`` and three joined locations. The ``unreachable`` ones reach only ``reachable`` services."""

    def __init__(self, folder, every) -> None:
        super().__init__({name: {"every": f"{every}s"} for name in ("shop", "blog")}, locations=("local", *ZONES))
        self.folder, self.ledger, self.database = folder, Ledger(folder), EngineDatabase(folder / "state.db")
        self.unreachable, self.reachable, self._sequence = (), (), 0
        self.query("PRAGMA synchronous = OFF")
        for number, host in enumerate(self.hosts.values()):
            host.phase, host.name = number * every // 4, f"{host.location}-canary-1"

    def run(self, seconds, rule=lambda _: False) -> None:
        """Let time pass, with a batch from each connected host every three seconds."""
        super().run(seconds, lambda probe: self._times_out(probe) or rule(probe), step=3)

    def _times_out(self, probe):
        return probe.location in self.unreachable and probe.service not in self.reachable

    def _reading(self, probe, *others):
        reading = super()._reading(probe, *others)
        if not self._times_out(probe):
            return reading
        failure = structs.replace(reading.failures[0], outcome=Outcome.TIMEOUT, reason="connect_timeout", status=None)
        return replace(reading, counts={Outcome.TIMEOUT: 1}, failures=(failure,))

    def flush(self, host) -> None:
        """Store a host's spool in batches of ten results, and evaluate the feed."""
        at, sender = START + self.second + 0.5, {"host": host.name, "zone": host.location}
        spool, host.spool, health = host.spool, [], Health(at=at, untrusted=False, **sender)
        for first in range(0, len(spool) or 1, 10):
            self._sequence += 1
            readings = tuple(spool[first : first + 10])
            batch = Batch(boot="b", sequence=self._sequence, sent_at=at, readings=readings, health=health, **sender)
            assert self.ledger.apply([batch], at=at)[0].cursor
        for (body,) in self.query("SELECT body FROM feed WHERE cursor > ?", self._cursor):
            (entry,) = decode_feed(b"[" + zlib.decompress(body) + b"]")
            self._cursor, before, events = entry.cursor, len(self.sent), self.evaluator.step(entry)
            self._plan(events)
            if events:
                incidents = tuple((event.at, event.incident) for event in events)
                self.database.apply(Commit(incidents=incidents, notifications=tuple(self.sent[before:])), at)

    def query(self, sql, *values):
        """Return rows of the ledger."""
        return self.ledger._database.execute(sql, values).fetchall()

    def cut(self, rule=lambda _: False, *, late_by=0, **others) -> None:
        """Run until two minutes after a cut of five. The others connect again ``late_by`` seconds after its end."""
        self.run(CUT - self.second, rule)
        self.unreachable = ("local",)
        self.set(*ZONES, is_connected=False, **others)
        self.run(BACK - CUT, rule)
        self.unreachable = ()
        self.run(late_by, rule)
        self.set(is_connected=True, is_running=True)
        self.run(120, rule)

    def restart_all(self) -> None:
        """Restart the collector and the alarm engine."""
        self.ledger.close()
        self.ledger = Ledger(self.folder)
        self.reload()

    def timeouts(self) -> int:
        """Seal the ledger, and return the timeouts that it counts."""
        self.ledger.seal(at=START + 9000, after_seconds=0, reopened=True, limit=99)
        bodies = self.query("SELECT body, max(version) FROM sealed GROUP BY start")
        rows = [counts for body, _ in bodies for counts in packed_rows.unpack(body).values()]
        assert min(map(min, rows)) >= 0
        return sum(counts_of(counts).get(Outcome.TIMEOUT, 0) for counts in rows)

    def cost(self, service) -> int:
        """Return the failures in a service's 30-day window."""
        statistics = self.evaluator.statistics
        node = statistics.cube.node_index(("service", (service,)))
        assert node >= 0
        return int(statistics.windows.counts_over(30 * 86_400)[node, :, 1].sum())

    def outages(self):
        """Return the outages in the report as service, start and end, which the status page must show too."""
        reported = read_incidents(self.folder / "state.db", self.config.cfa.inventory, START, START + 9000)
        outages = sorted((each.service, each.began_at, each.ended_at) for one in reported for each in one.outages)
        calculator = UptimeCalculator(self.config.cfa.inventory, self.evaluator.uptime_record(0.0), START + self.second)
        public = [
            (service, start, None if end == float("inf") else end)
            for incident in self.evaluator.incidents()
            for service in incident.services
            if incident.category == "availability"
            for start, end, _ in impact_of(incident, calculator.timeline(service), (), dict, calculator.at).unplanned
        ]
        assert sorted(public) == [pytest.approx(outage, abs=1) for outage in outages], "downtime is in whole seconds"
        return [(service, int(start - START), end and int(end - START)) for service, start, end in outages]

    def waiting(self):
        """Return the kind and closing reason of each message about services that a cut-off destination is yet to get."""
        pending = [each.notification for each in self.database.waiting("log")]
        return [
            (each.notify, each.incident.closed_reason) for each in pending if each.incident.category != "monitoring"
        ]
