"""A story of checks that also keeps what the alarm engine stores, and gives the status page's summary of it."""

from msgspec.structs import replace

from cfa.api.public.situation import Situation, may_be_listed
from cfa.api.public.summary import page_content
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.maintenance import MaintenanceLog
from cfa.incidents.silence import Mute
from cfa.services.catalogue import ServiceCatalogue
from cfa.uptime.book import UptimeBook
from cfa.uptime.excuses import excluded_windows
from fivenines_core.model.status_page import main_page
from tests.cfa.detectors.checks.story import Story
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
        action = OperatorAction(kind=kind, by="ada", subject=subject, mute=mute, **fields)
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

    def summary(self, *names):
        """Return the summary with these services published, or all."""
        return page_content(main_page(names), self.situation(), self.counts).summary

    def situation(self, part_counts=None):
        """Return what all pages have in common now."""
        incidents = self.stored | {incident.id: incident for incident in self.evaluator.incidents()}
        listed = list(filter(may_be_listed, incidents.values()))
        catalogue, at = ServiceCatalogue(self.config.cfa.services), max(self.evaluator.at, START + self.second)
        windows = excluded_windows(self.log.windows(0.0, at), self.config.cfa.region)
        record = replace(self.evaluator.uptime_record(0.0, windows), excluded=self.log.exclusions)
        book = UptimeBook(self.config.cfa.inventory, record, at, shares=self.shares)
        return Situation(self.evaluator, catalogue, listed, book, maintenance=self.log, part_counts=part_counts)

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


def second_of(moment):
    return int(moment.timestamp() - START)
