"""A story of checks that also keeps what the alarm engine stores, and gives the status page's summary of it."""

import asyncio
from math import ceil

from msgspec.structs import replace

from cfa.api.public.situation import StatusSituation, may_be_listed
from cfa.api.public.summary import page_content
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.maintenance import MaintenanceLog
from cfa.incidents.silence import Mute
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.part_reading import read_part_counts
from cfa.services.reading import read_shares
from cfa.uptime.calculator import UptimeCalculator
from cfa.uptime.excuses import excluded_windows
from cfa.uptime.part_calculator import divided_services
from fivenines_core.model.outage_id import outage_id
from fivenines_core.model.status_page import main_page
from fivenines_core.wire.interval import whole_intervals
from fivenines_core.wire.part import WholeService, parse_name
from tests.cfa.detectors.checks.story import Story
from tests.cfa.detectors.traffic.story import TrafficStory
from tests.cfa.sample_requests import reading
from tests.cfa.uptime.counted_ledger import CountedLedger
from tests.cfa.world import START


class StatusStory(Story):
    """It starts on Monday 24 November 2025 at 16:00 UTC."""

    def __init__(self, services, **options):
        super().__init__(services, **options)
        self.stored, self.log, self.counts = {}, MaintenanceLog(), {}
        self.shares = None

    def _plan(self, events):
        self.stored |= {event.incident.id: event.incident for event in events}
        super()._plan(events)

    @property
    def incident_id(self):
        """The newest incident."""
        return list(self.stored)[-1]

    def act(self, kind, subject, mute=None, **fields):
        """Validate, journal and apply an operator's action."""
        action = OperatorAction(kind=kind, by="ada", object_id=subject, mute=mute, **fields)
        at, number = START + self.second, self.evaluator.triage.applied + 1
        assert self.evaluator.check_action(action, at) is None
        recorded = RecordedAction(number=number, after=self._cursor, at=at, action=action)
        self.log.extend([recorded])
        self._plan(self.evaluator.act(recorded))

    def plan(self, seconds, *, after=0, kind="maintenance", scope=None, **fields):
        """Add a window for shop, or for ``scope``, and return its id."""
        start, name = START + self.second + after, f"m-{self.log.applied}"
        scope = scope or {"service": "shop"}
        mute = Mute(id=name, kind=kind, scope=scope, starts_at=start, ends_at=start + seconds, author="ada", **fields)
        self.act("mute", name, mute)
        return name

    def record(self, name, first_second, seconds, public_reason="Our proxy was down"):
        """Record downtime for a service or part, and return its id."""
        start = START + first_second
        record_id = outage_id(WholeService(parse_name(name).service), start, start + seconds)
        self.act("record_downtime", record_id, services=(name,), text="marker-reason", public_reason=public_reason)
        return record_id

    def summary(self, *names):
        """Return the summary with these services published, or all."""
        return page_content(main_page(names), self.situation(), self.counts).summary

    def situation(self, part_counts=None):
        """Return what all pages have in common now."""
        incidents = self.stored | {incident.id: incident for incident in self.evaluator.incidents()}
        listed = list(filter(may_be_listed, incidents.values()))
        catalogue = ServiceCatalogue(self.config.cfa.services)
        return StatusSituation(
            self.evaluator, catalogue, listed, self.calculator(), maintenance=self.log, part_counts=part_counts
        )

    def calculator(self):
        """Return the engine's record, with the ledger's counts if there are any."""
        at = max(self.evaluator.at, START + self.second)
        windows = excluded_windows(self.log.windows(0.0, at), self.config.cfa.region)
        record = self.evaluator.uptime_record(0.0, windows)
        record = replace(record, excluded=self.log.exclusions, recorded_times=self.log.recorded_times)
        return UptimeCalculator(self.config.cfa.inventory, record, at, shares=self.shares)

    def outages(self, *names):
        """Return the service, first second and last second of every listed outage."""
        return sorted(
            (outage.service, second_of(outage.started_at), outage.ended_at and second_of(outage.ended_at))
            for incident in self.summary(*names).incidents
            for outage in incident.outages
        )

    def states(self):
        """Return each service's public state."""
        return {service.name: service.state for service in self.summary().services}


class CountedStory(StatusStory, TrafficStory):
    """Its requests go to a ledger too. While that is not ``is_ledger_reachable``, pages keep the counts last read."""

    def __init__(self, services, **options):
        super().__init__(services, **options)
        self.is_ledger_reachable = True
        self._ledger = CountedLedger()
        self._readings = []
        self._part_counts = None

    def _sample(self, stream, source):
        self._readings.append(super()._sample(stream, source))
        return self._readings[-1]

    def count_afterwards(self, name, *, second, seconds, failed):
        """Add failed requests that the alarm engine never sees, like those of a log's past."""
        self._readings.append(reading(name, int(START) + second, seconds, failed=failed))

    def situation(self):
        """Read the ledger, and return what all pages have in common now."""
        if self.is_ledger_reachable:
            asyncio.run(self._read_ledger())
        return super().situation(self._part_counts)

    async def _read_ledger(self):
        self._ledger.add(self._readings)
        self._readings = []
        self.shares = None
        calculator = self.calculator()
        period = whole_intervals(START, calculator.at)
        await read_shares(calculator, self._ledger, *period)
        self.shares = calculator.shares
        self.shares.read_at = ceil(calculator.at)
        self._part_counts = await read_part_counts(
            self._ledger, calculator, divided_services(calculator.inventory), *period
        )


def second_of(moment):
    return int(moment.timestamp() - START)
