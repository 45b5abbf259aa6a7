"""Ask PagerDuty about one destination's unacknowledged pages, and apply the acknowledgements that it has (shell).

Each question is a task of its own, and holds no lock. Nothing is stored: after a restart, a reload or a takeover, the
open pages are asked about afresh.
"""

import asyncio
from collections import defaultdict
from collections.abc import Callable

from cfa.config.destinations import Destination, destinations_by_name
from cfa.delivery.destinations.pagerduty import dedup_key
from cfa.delivery.destinations.port import DeliveryFailed
from cfa.delivery.planning.tracked import TrackedIncident
from cfa.engine.engine import Engine
from cfa.engine.operator_actions import CATCHING_UP, OUTDATED, QUEUE_FULL, ActionResult
from cfa.incidents.actions import OperatorAction
from cfa.incidents.alert_status import WHOLE_INCIDENT
from cfa.incidents.notification import Notification
from cfa.pagerduty.client import PagerDutyClient
from cfa.pagerduty.key_status import KeyStatus
from cfa.pagerduty.rules import (
    Acknowledgement,
    Page,
    covered_services,
    last_message_seen,
    pages_to_ask_about,
    worse_since,
)
from cfa.pagerduty.schedule import QuestionSchedule
from cfa.state.database import EngineDatabase
from fivenines_core.io.tasks import wait_at_most

POLL_SECONDS = 1.0
_KINDS_THAT_REACH_PAGERDUTY = ("pagerduty", "apprise")


class AcknowledgementReader:
    """The background task for the destination ``name``. ``settings`` has its API key."""

    def __init__(
        self, name: str, settings: Destination, engine: Engine, database: EngineDatabase, monotonic: Callable[[], float]
    ) -> None:
        self._name = name
        self._engine = engine
        self._planner = engine.committer.planner
        self._database = database
        self._monotonic = monotonic
        self._client = PagerDutyClient(settings, monotonic)
        self._key_status = KeyStatus(name)
        self._schedules: defaultdict[Page, QuestionSchedule] = defaultdict(QuestionSchedule)
        self._waits: dict[str, dict[float, float]] = {}
        """When each escalation or reminder began to wait, by its incident and the time at which it was due.

        The two times differ if it became due while fivenines was stopped. It must then wait for an answer all the same.
        A new page in the meantime does not start the wait again.
        """
        self._wake = asyncio.Event()
        configured = destinations_by_name(engine.config.destinations)
        in_pagerduty = {other for other, each in configured.items() if each.kind in _KINDS_THAT_REACH_PAGERDUTY}
        self._others_in_pagerduty = in_pagerduty - {name}

    def hold_back(self, tracked: TrackedIncident, service: str, due_at: float) -> bool:
        """Return whether a service's escalation or reminder must wait for PagerDuty's answer; if so, ask now."""
        now = self._monotonic()
        must_wait = False
        for page in pages_to_ask_about(tracked, self._name, service):
            waits = self._waits.setdefault(page.incident, {})
            waiting_since = waits.setdefault(due_at, now)
            if self._schedules[page].hold_back(waiting_since, now):
                must_wait = True
                self._wake.set()
        return must_wait

    async def run(self) -> None:
        """Ask until cancelled."""
        async with asyncio.TaskGroup() as questions:
            while True:
                self._wake.clear()
                self.start_due(questions)
                await wait_at_most(POLL_SECONDS, self._wake.wait())

    def start_due(self, questions: asyncio.TaskGroup) -> None:
        """Start the questions that are due."""
        now = self._monotonic()
        # Give each new page a schedule, and forget the pages that have been acknowledged or have ended.
        self._schedules = defaultdict(
            QuestionSchedule, {page: self._schedules[page] for page in self._unacknowledged_pages()}
        )
        self._waits = {page.incident: self._waits.get(page.incident, {}) for page in self._schedules}
        for page, schedule in self._schedules.items():
            if schedule.is_due(now):
                schedule.record_asked(now)
                questions.create_task(self._ask_and_apply(page, schedule, asked_at=now))
        if now >= self._key_status.next_trial_at:
            self._key_status.record_trial(now)
            questions.create_task(self._try_api_key())

    async def close(self) -> None:
        """Close the connections."""
        # Withdraw any report that the API key fails, because a reload may have removed that key. If it is still there
        # and still fails, the next reader reports it again before the ticket about it closes.
        self._key_status.withdraw_report()
        await self._client.close()

    def _unacknowledged_pages(self) -> list[Page]:
        pages = []
        for tracked in self._planner.tracked.values():
            for service in tracked.alerts:
                pages += pages_to_ask_about(tracked, self._name, service)
        return pages

    # --- Asking ---

    async def _try_api_key(self) -> None:
        try:
            await self._client.try_api_key()
        except DeliveryFailed as failure:
            self._key_status.record_failure(failure, self._monotonic())
        else:
            self._key_status.record_answer()

    async def _ask_and_apply(self, page: Page, schedule: QuestionSchedule, asked_at: float) -> None:
        deliveries = await self._deliveries(page)
        names = {message.destination for _, message in deliveries}  # a reload may have renamed the destination
        # Nobody can have acknowledged what PagerDuty has yet to accept.
        acknowledgements = await self._ask(page, names) if deliveries else []
        for acknowledgement in acknowledgements:
            seen = last_message_seen(page, deliveries, acknowledgement)
            if seen is None:
                continue
            result = await self._apply(page, seen, acknowledgement)
            if result in (CATCHING_UP, QUEUE_FULL, OUTDATED):
                # The engine could not apply the acknowledgement just now. The next answer will bring it again.
                schedule.ask_soon()
                return
        schedule.record_finished(asked_at)

    async def _deliveries(self, page: Page) -> list[tuple[float, Notification]]:
        """Return the destination's messages about the page's incident, each with the time of its delivery."""
        name_for = self._planner.routes.name_for
        deliveries = await self._database.run(self._database.delivered_pager_events, page.incident)
        return [(at, sent) for at, sent in deliveries if name_for(sent.destination, sent.address) == self._name]

    async def _ask(self, page: Page, names: set[str]) -> list[Acknowledgement]:
        """Return the page's acknowledgements, or none if the question fails."""
        key = dedup_key(self._engine.config.dedup_prefix, page.incident, page.suffix)
        tracked = self._planner.tracked.get(page.incident)
        # Another destination may have sent the same key. The client must then check whose page was acknowledged.
        is_shared = tracked is None or not self._others_in_pagerduty.isdisjoint(tracked.records)
        try:
            acknowledgements = await self._client.acknowledgements(key, names, is_shared=is_shared)
        except DeliveryFailed as failure:
            self._key_status.record_failure(failure, self._monotonic())
            return []
        self._key_status.record_answer()
        return acknowledgements

    # --- Applying an answer ---

    async def _apply(self, page: Page, seen: Notification, acknowledgement: Acknowledgement) -> ActionResult | None:
        """Acknowledge the alerts that the person knew of from the message ``seen``. Return None if there are none."""
        action = self._action(page, seen, acknowledgement)
        if action is None:
            return None
        # The engine may count a newer page while the action waits for its turn.
        return await self._engine.act(action, is_current=lambda: self._action(page, seen, acknowledgement) == action)

    def _action(self, page: Page, seen: Notification, acknowledgement: Acknowledgement) -> OperatorAction | None:
        tracked = self._planner.tracked.get(page.incident)
        if tracked is None:
            return None
        renames = self._engine.config.inventory.renames
        covered = covered_services(page, seen, tracked, renames)
        if not covered:
            return None
        worse = worse_since(seen, tracked, renames)
        return OperatorAction(
            kind="acknowledge",
            by=acknowledgement.by,
            given_at=acknowledgement.at,
            object_id=page.incident,
            services=tuple(service for service in covered if service != WHOLE_INCIDENT),
            worse_since=tuple(service for service in covered if service in worse),
        )
