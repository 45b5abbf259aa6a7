"""The collector and the alarm engine in virtual time, with the real evaluator and notification planner (pure)."""

from collections.abc import Callable, Iterable
from functools import partial

from cfa.delivery.planning.planner import Planner
from cfa.engine import handover
from cfa.engine.evaluator import Evaluator
from cfa.incidents.actions import OperatorAction, RecordedAction
from cfa.incidents.incident import IncidentEvent
from cfa.incidents.notification import LOG, Notification
from cfa.incidents.silence import Mute
from collector.api.confirmation_requests import ConfirmationBoard
from fivenines.config import Config
from fivenines_core.wire.categories import Source
from fivenines_core.wire.codec import Batch
from fivenines_core.wire.confirmation import ConfirmationRequest
from fivenines_core.wire.series import FeedEntry
from tests.simulated_monitor.clock import VirtualClock
from tests.simulated_monitor.faults import Message, MessageKind
from tests.simulated_monitor.scenario import EPOCH, Silence, service_name, service_number

KINDS: dict[str, MessageKind] = {"trigger": "page", "update": "update", "resolve": "resolved", "ticket": "ticket"}
TICK_SECONDS = 1.0


class CheckEvaluator(Evaluator):
    """The evaluator with only its detector for checks and its triage, which is several times faster."""

    def step(self, entry: FeedEntry) -> list[IncidentEvent]:
        """Ingest one feed entry and return the resulting incident events."""
        self._advance_clock(entry.received_at)
        events = handover.ingest_checks(self, entry, self.feed_at)
        return self.triage.process_events(events) + self.triage.review_all(self.at)


class Engine:
    """The alarm engine. While it is stopped, only its snapshot and its record of messages exist, and its inputs wait."""

    def __init__(self, config: Config, clock: VirtualClock, evaluator: type[Evaluator]) -> None:
        self._config = config.cfa
        self._clock = clock
        self.evaluator = evaluator(config.cfa)
        self._planner = Planner((LOG,), config.cfa.region, config.cfa.inventory)
        self._planner.is_failing = lambda incident, service: self.evaluator.is_failing(incident, service)  # noqa: PLW0108 -- a restart replaces it
        self._snapshot: bytes | None = None
        self._waiting: list[Callable[[], None]] = []
        self._entry_at = 0.0
        self._open: dict[str, tuple[int, ...]] = {}
        self.messages: list[Message] = []

    def stop(self) -> None:
        """Take the snapshot."""
        self._snapshot = self.evaluator.snapshot()

    def start(self) -> None:
        """Restore the snapshot, and catch up with the feed."""
        if self._snapshot is not None:
            self.evaluator = self.evaluator.restore(self._config, self._snapshot)
        waiting, self._waiting, self._snapshot = self._waiting, [], None
        for apply in waiting:
            apply()

    def ingest(self, entry: FeedEntry) -> None:
        """Evaluate one feed entry."""
        if self._snapshot is not None:
            self._waiting.append(partial(self.ingest, entry))
            return
        self._entry_at = self._clock.now
        self._notify(self.evaluator.step(entry))

    def silence(self, silence: Silence) -> None:
        """Apply an operator's silence."""
        if self._snapshot is not None:
            self._waiting.append(partial(self.silence, silence))
            return
        number, scope = self.evaluator.triage.applied + 1, {"service": service_name(silence.service)}
        starts_at, ends_at = EPOCH + silence.start, EPOCH + silence.end
        mute = Mute(id=f"s-{number}", kind="silence", scope=scope, starts_at=starts_at, ends_at=ends_at, author="ada")
        action = OperatorAction(kind="mute", by="ada", object_id=mute.id, mute=mute)
        self._notify(self.evaluator.act(RecordedAction(number=number, after=0, at=starts_at, action=action)))

    def tick(self) -> None:
        """Advance the evaluator's clock if the feed is silent."""
        if self._snapshot is None and self._clock.now - self._entry_at > TICK_SECONDS:
            self._notify(self.evaluator.tick(EPOCH + self._clock.now))

    def has_open_incident(self, service: int) -> bool:
        """Return whether an open incident names this service."""
        return any(service in services for services in self._open.values())

    def _notify(self, events: list[IncidentEvent]) -> None:
        for event in events:
            incident = event.incident
            services = tuple(sorted(map(service_number, incident.services)))
            self._open[incident.id] = services
            if incident.state == "closed":
                del self._open[incident.id]
            planned = self._planner.plan(event)
            self._record(planned)
            for message in [sent for sent in self.messages if sent.incident == incident.id and not planned][-1:]:
                # The message that has just named a pending service stands for its page.
                due = {service_number(each.service) for each in incident.affected if each.state == "failing"}
                message.states.update((name, "failing") for name in due if message.states.get(name) == "pending")
        if self._open:
            self._record(self._planner.plan_due(EPOCH + self._clock.now, EPOCH + self._clock.now))

    def _record(self, planned: Iterable[Notification]) -> None:
        for sent in planned:
            incident = sent.incident
            services = tuple(sorted(map(service_number, incident.services)))
            states = {service_number(each.service): str(each.state) for each in incident.affected}
            self.messages.append(
                Message(self._clock.now, KINDS[sent.notify], services, incident.id, sent.reason, states)
            )


class Collector:
    """Turns batches into feed entries and confirmation requests. While it is stopped, the batches wait in spools."""

    def __init__(self, config: Config, clock: VirtualClock, engine: Engine) -> None:
        self._per_minute = config.collector.confirm_asks_per_minute
        self._clock = clock
        self._engine = engine
        self._board: ConfirmationBoard | None = ConfirmationBoard(self._per_minute, 0)
        self._spooled: list[Batch] = []
        self._cursor = 0
        self.listeners: list[Callable[[ConfirmationRequest], None]] = []

    def stop(self) -> None:
        """Refuse batches from now on."""
        self._board = None

    def start(self) -> None:
        """Accept batches again, the spooled ones first."""
        self._board = ConfirmationBoard(self._per_minute, int(self._clock.now * 1000))
        spooled, self._spooled = self._spooled, []
        for batch in spooled:
            self.receive(batch)

    def receive(self, batch: Batch) -> None:
        """Pass a batch to the engine, and its confirmation requests to the canaries."""
        if self._board is None:
            self._spooled.append(batch)
            return
        self._cursor += 1
        at = EPOCH + self._clock.now
        entry = FeedEntry(
            cursor=self._cursor,
            received_at=at,
            host=batch.host,
            zone=batch.zone,
            source=Source.CANARY,
            readings=batch.readings,
            unobserved=batch.unobserved,
            health=(batch.health,) if batch.health else (),
        )
        self._engine.ingest(entry)
        for request in self._board.create_requests(batch, at):
            for listener in self.listeners:
                self._clock.call_at(self._clock.now, listener, request)
