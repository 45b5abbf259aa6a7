"""A centre that loses its network, in virtual time: the real ledger, evaluator, planner and outbox table."""

import zlib
from dataclasses import replace

import pytest

from cfa.api.public.impact import impact_of
from cfa.incidents.incident import CENTRE_CUT_OFF
from cfa.reports.stored_incidents import read_incidents
from cfa.services.book import UptimeBook, UptimeRecord
from cfa.state.database import Commit, StateStore
from collector.ledger import columns
from collector.ledger.ledger import Ledger
from fivenines_core.wire.codec import Batch, decode_feed
from fivenines_core.wire.counts import counts_of
from fivenines_core.wire.observation import Outcome
from fivenines_core.wire.series import Health
from tests.cfa.detectors.fleet.story import FleetStory
from tests.cfa.world import START, ZONES

pytestmark = pytest.mark.slow
TIMINGS = pytest.mark.parametrize("every", [5, 60])
CUT, BACK = 120, 420
FALSE_ALARM = "RESOLVED blog and shop: false alarm, the centre had lost its network"


class Centre(FleetStory):
    """The centre's ``local`` and three joined locations. The ``unreachable`` ones reach only ``reachable`` services."""

    def __init__(self, folder, every) -> None:
        super().__init__({name: {"every": f"{every}s"} for name in ("shop", "blog")}, locations=("local", *ZONES))
        self.folder, self.ledger, self.store = folder, Ledger(folder), StateStore(folder / "state.db")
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
        failure = replace(reading.failures[0], outcome=Outcome.TIMEOUT, reason="connect_timeout", status=None)
        return replace(reading, counts={Outcome.TIMEOUT: 1}, failures=(failure,))

    def flush(self, host) -> None:
        """Store a host's spool in batches of ten results, and evaluate the feed."""
        at, sender = START + self.second + 0.5, {"host": host.name, "zone": host.location}
        spool, host.spool, health = host.spool, [], Health(at=at, recused=False, **sender)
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
                self.store.apply(Commit(incidents=incidents, notifications=tuple(self.sent[before:])), at)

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
        rows = [counts for body, _ in bodies for counts in columns.unpack(body).values()]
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
        book = UptimeBook(self.config.cfa.inventory, UptimeRecord.of(self.evaluator, 0.0), START + self.second)
        public = [
            (service, start, None if end == float("inf") else end)
            for incident in self.evaluator.incidents()
            for service in incident.services
            if incident.category == "availability"
            for start, end, _ in impact_of(incident, book.timeline(service), (), dict, book.at).unplanned
        ]
        assert sorted(public) == [pytest.approx(outage, abs=1) for outage in outages], "downtime is in whole seconds"
        return [(service, int(start - START), end and int(end - START)) for service, start, end in outages]

    def waiting(self):
        """Return the kind and closing reason of each message about services that a cut-off destination is yet to get."""
        pending = [each.notification for each in self.store.waiting("log")]
        return [
            (each.notify, each.incident.closed_reason) for each in pending if each.incident.category != "monitoring"
        ]


@pytest.fixture
def centre(tmp_path, every):
    story = Centre(tmp_path, every)
    yield story
    story.ledger.close()
    story.store.close()


def shop_down(since, until):
    return lambda probe: probe.service == "shop" and since <= probe.second < until


@TIMINGS
@pytest.mark.parametrize("late_by", [0, 90], ids=["still open", "resolved already"])
def test_a_cut_off_centre_is_one_calm_message_and_costs_nothing(centre, every, late_by):
    centre.cut(late_by=late_by)
    assert centre.waiting() == [("resolve", CENTRE_CUT_OFF)]
    assert FALSE_ALARM in centre.titles()
    assert (centre.timeouts(), centre.cost("shop"), centre.outages()) == (0, 0, [])
    assert centre.query("SELECT reason, sum(count) FROM unobserved") == [("no_uplink", 2 * 300 // every)]
    centre.run(150, shop_down(0, 9999))
    assert centre.waiting()[1:] == [("trigger", None)]


@TIMINGS
@pytest.mark.parametrize("late_by", [0, 90])
def test_an_outage_inside_the_cut_is_on_record_with_its_own_times(centre, every, late_by):
    centre.cut(shop_down(180, 330), late_by=late_by)
    ((service, start, end),) = centre.outages()
    assert (service, 180 <= start <= 180 + every, 330 <= end <= 330 + every) == ("shop", True, True)
    assert centre.waiting() == [("resolve", CENTRE_CUT_OFF), ("ticket", "learned_late")]
    assert centre.cost("blog") == 0 < centre.cost("shop")


@TIMINGS
def test_an_outage_that_outlasts_the_cut_pages(centre, every):
    centre.cut(shop_down(240, 9999))
    ((service, start, end),) = centre.outages()
    assert (service, 240 <= start <= 240 + every, end) == ("shop", True, None)
    assert centre.waiting() == [("resolve", CENTRE_CUT_OFF), ("trigger", None)]
    page = next(sent for sent in reversed(centre.sent) if sent.notify == "trigger")
    assert page.at <= START + BACK + every


@TIMINGS
@pytest.mark.parametrize("address", [None, "10.0.0.1"], ids=["two incidents", "joined by their address"])
def test_an_outage_from_before_the_cut_keeps_its_page(centre, every, address):
    centre.address_of = lambda _: address
    centre.cut(shop_down(0, 9999))
    assert [(service, end) for service, _, end in centre.outages()] == [("shop", None)]
    assert centre.waiting().count(("trigger", None)) == 1


@TIMINGS
def test_a_false_return_leaves_the_earlier_outage_and_its_page(centre, every):
    centre.run(200, lambda _: True)
    centre.run(100)
    before = centre.outages()
    centre.unreachable = ("local",)
    centre.set(*ZONES, is_connected=False)
    centre.run(300)
    centre.unreachable = ()
    centre.set(is_connected=True)
    centre.run(60)
    assert centre.outages() == before != []
    assert centre.waiting() == [("trigger", None), ("resolve", "recovered"), ("resolve", CENTRE_CUT_OFF)]


@TIMINGS
@pytest.mark.parametrize("canaries", ["dead", "failing", "dead after a while"])
def test_a_dead_data_centre_pages_and_keeps_its_cost(centre, every, canaries):
    """In the last case its uplink fails first, and the locations see the services work until the power goes."""
    dies_at = {"dead": CUT, "failing": BACK, "dead after a while": CUT + 100}[canaries]

    def rule(probe):
        return None if dies_at <= probe.second < BACK else canaries == "failing" and CUT <= probe.second < BACK

    centre.cut(rule)
    assert centre.waiting()[0] == ("trigger", None)
    assert CENTRE_CUT_OFF not in [reason for _, reason in centre.waiting()]
    assert next(sent.at for sent in centre.sent if sent.notify == "trigger") <= START + CUT + 3 * every
    assert centre.timeouts() == 2 * 300 // every
    assert centre.cost("shop") >= 300 // every
    assert [service for service, _, _ in centre.outages()] == ["blog", "shop"]


@pytest.mark.parametrize("every", [5])
def test_a_centre_that_reached_one_target_keeps_its_failures(centre, every):
    centre.reachable = ("blog",)
    centre.cut()
    assert centre.timeouts() == 60
    assert centre.waiting()[0] == ("trigger", None)


@pytest.mark.parametrize("every", [60])
def test_a_timeout_that_arrives_after_the_correction_does_not_count(centre, every):
    centre.cut()
    centre.unreachable = ("local",)
    centre.hosts["local"].spool += centre.readings(BACK - 1, "local", lambda _: True, phase=BACK - 1)
    centre.flush(centre.hosts["local"])
    assert (centre.timeouts(), centre.cost("shop")) == (0, 0)


@pytest.mark.parametrize("every", [5])
def test_restarts_and_sealing_neither_prevent_nor_repeat_the_correction(centre, every):
    centre.run(CUT)
    centre.unreachable = ("local",)
    centre.set(*ZONES, is_connected=False)
    centre.run(300)
    assert centre.timeouts() == 120
    centre.restart_all()
    centre.unreachable = ()
    for zone in ZONES:
        centre.set(zone, is_connected=True)
        centre.run(3)
        centre.restart_all()
    assert (centre.timeouts(), centre.cost("shop"), centre.waiting()) == (0, 0, [("resolve", CENTRE_CUT_OFF)])


@pytest.mark.parametrize("every", [60])
def test_a_page_that_was_being_sent_stays_withdrawn_when_the_attempt_fails(centre, every):
    centre.cut()
    centre.store.mark_failed(1, error="timed out", next_at=0.0, now=START + centre.second)
    assert centre.waiting() == [("resolve", CENTRE_CUT_OFF)]
