"""Canary hosts in virtual time, each with a report, a clock and a spool, and the real evaluator and planner."""

from dataclasses import dataclass, field, replace

from cfa.engine.evaluator import Evaluator
from cfa.messages.compose import compose
from cfa.messages.message import MessageContext
from fivenines_core.wire.canary_report import CanaryReport
from fivenines_core.wire.categories import Source
from fivenines_core.wire.series import FeedEntry, Health
from tests.cfa.detectors.checks.story import Story
from tests.cfa.world import START, ZONES


@dataclass
class Host:
    """A canary host. It probes while it ``is_running``, and spools its results unless it ``is_connected``.

    It probes ``phase`` seconds into each interval. ``digest`` is None for a release that sends no report.
    """

    name: str
    location: str
    digest: str | None = "current"
    unusable: tuple = ()
    unusable_count: int = 0
    clock_offset: float = 0.0
    measures_clock: bool = True
    faults: tuple = ()
    phase: int = 0
    is_running: bool = True
    is_connected: bool = True
    rule: object = None
    spool: list = field(default_factory=list)


class FleetStory(Story):
    """Each location starts with one host, named like the location. ``only`` maps a service to its ``from``."""

    def __init__(self, services, *, locations=ZONES, joined=ZONES, only=None) -> None:
        super().__init__(services, locations=locations)
        self.hosts = {name: Host(name, name) for name in locations}
        self._services, self._joined, self._only = services, joined, only or {}
        self.reload()

    def reload(self, services=None, *, locations=None, only=None, digest="current") -> None:
        """Restart the alarm engine from its snapshot, with whatever is given changed."""
        self._services, self.locations = services or self._services, locations or self.locations
        self._only = self._only if only is None else only
        config = self._parse(self._services, {})
        inventory = replace(
            config.cfa.inventory,
            services={name: self._placed(service) for name, service in config.cfa.inventory.services.items()},
            joined=tuple(name for name in self._joined if name in self.locations),
            digests=dict.fromkeys(self.locations, digest),
        )
        self.config = config.model_copy(update={"cfa": config.cfa.model_copy(update={"inventory": inventory})})
        self.evaluator = Evaluator.restore(self.config.cfa, self.evaluator.snapshot())

    def _placed(self, service):
        locations = self._only.get(service.name, ())
        return replace(service, checks={name: replace(c, locations=locations) for name, c in service.checks.items()})

    def run(self, seconds, rule=lambda _: False, *, step=5) -> None:
        """Let time pass. Each host sends one batch in ``step`` seconds."""
        for _ in range(0, seconds, step):
            first, self.second = self.second, self.second + step - 1
            for host in [host for host in self.hosts.values() if host.is_running]:
                for second in range(first, self.second + 1):
                    host.spool += self._probe(host, second, host.rule or rule)
                if host.is_connected:
                    self.flush(host)
            self.second += 1

    def _probe(self, host, second, rule):
        def assigned(probe):
            is_skipped = any(probe.check == unusable.check for unusable in host.unusable)
            is_assigned = host.rule or host.location in self._only.get(probe.service, (host.location,))
            return rule(probe) if is_assigned and not is_skipped else None

        return self.readings(second, host.location, assigned, host.phase)

    def flush(self, host, count=None, *, age=0.0) -> None:
        """Deliver the oldest results in a host's spool, with a health report that was written ``age`` seconds ago."""
        readings, host.spool = host.spool[:count], host.spool[count:] if count else []
        at, self._cursor = START + self.second + 0.5, self._cursor + 1
        report = host.digest and CanaryReport(
            version="1.2",
            digest=host.digest,
            checks=len(self._services) - len(host.unusable),
            unusable=host.unusable,
            unusable_count=host.unusable_count or len(host.unusable),
            clock_offset_seconds=host.clock_offset if host.measures_clock else None,
        )
        sender = {"host": host.name, "zone": host.location}
        health = Health(
            at=at + host.clock_offset - age, untrusted=bool(host.faults), reasons=host.faults, report=report, **sender
        )
        entry = FeedEntry(
            cursor=self._cursor,
            received_at=at,
            source=Source.CANARY,
            readings=tuple(readings),
            health=(health,),
            **sender,
        )
        self._plan(self.evaluator.step(entry))

    def set(self, *names, **fields) -> None:
        """Change these hosts, or all of them."""
        for name in names or self.hosts:
            self.hosts[name] = replace(self.hosts[name], **fields)

    def composed(self):
        """Return the messages that the log has received."""
        context = MessageContext("https://mon.example", self.config.cfa.inventory)
        return [compose(sent, context) for sent in self.sent if sent.destination == "log"]

    def titles(self):
        """Return each message's heading and title, without the duration of a closed incident."""
        return [f"{message.heading} {message.title.split(' after ')[0]}" for message in self.composed()]

    def status(self, name):
        """Return a location's entry in ``GET /v1/locations``."""
        return next(each for each in self.evaluator.locations(START + self.second).locations if each.name == name)
