"""Wire the alarm engine's optional features into its routes, metrics and background tasks (shell).

Each feature is imported here only: at the start if it has work of its own, and otherwise by the first request for it.
Its routes and the name of its task exist either way.
"""

import asyncio
from collections.abc import Callable
from contextlib import AsyncExitStack
from dataclasses import dataclass, field
from functools import cached_property
from typing import TYPE_CHECKING, Any

from aiohttp import web
from aiohttp.typedefs import Handler
from prometheus_client import CollectorRegistry

from cfa.api.operators import OperatorApi
from cfa.api.status_page import StatusPageApi
from cfa.config import CfaConfig
from cfa.config.fire_drill import FireDrill
from cfa.engine.background import Work
from cfa.engine.dynamodb_wiring import open_counter_pipeline
from cfa.engine.engine import Engine
from cfa.engine.views import overview_of
from cfa.feeds.collector_client import CollectorClient
from cfa.incidents.actions import OperatorAction
from cfa.services.live import LiveUptime
from cfa.state.database import EngineDatabase
from cfa.uptime.terms import TermsHistory
from fivenines_core.wire.api_subscriptions import (
    CONFIRM_PATH,
    REMOVE_SUBSCRIBER_PATH,
    SUBSCRIBE_PATH,
    SUBSCRIBERS_PATH,
    UNSUBSCRIBE_PATH,
)
lazy from cfa.customers.contract_pages.live import ContractPages
lazy from cfa.customers.pages import with_customer_pages
lazy from cfa.customers.releasing import needs_review
lazy from cfa.customers.service import Customers
lazy from cfa.customers.subscriptions.service import Subscriptions
lazy from cfa.delivery.customer_mail.account import MailAccount
lazy from cfa.delivery.fire_drills.runner import FireDrillRunner
lazy from cfa.deployments.gate.routes import GateApi
lazy from cfa.deployments.mitigation import hooks
lazy from cfa.deployments.mitigation.mitigator import Journal, Mitigator
lazy from cfa.engine.dynamodb_wiring import CounterSet, TablesApi
lazy from cfa.excluding.computing import Computer
lazy from cfa.excluding.recording_routes import RecordingApi
lazy from cfa.excluding.routes import ExclusionsApi
lazy from cfa.pagerduty.reader import AcknowledgementReader
lazy from cfa.reports.publishing.weekly import ScheduledReports
lazy from cfa.reports.routes import ReportsApi

if TYPE_CHECKING:  # a dataclass reads the types of its fields, which would carry out a lazy import
    from cfa.deployments.mitigation.mitigator import CallHook

MITIGATION_JOURNAL = "mitigation.json"


@dataclass
class Features:
    """The optional features of one engine.

    ``store_name`` is the catch-all service for a database's tables. ``permit`` returns the seconds for which this
    engine remains the active one rather than a standby. ``call_hook`` replaces the real call of a mitigation hook.
    ``stack`` is closed when the engine stops.
    """

    engine: Engine
    database: EngineDatabase
    uptime: LiveUptime
    status_pages: StatusPageApi
    registry: CollectorRegistry
    store_name: str
    clock: Callable[[], float]
    permit: Callable[[], float]
    call_hook: CallHook | None
    operators: OperatorApi
    terms: TermsHistory
    stack: AsyncExitStack
    _has_drills: asyncio.Event = field(default_factory=asyncio.Event)

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Add the routes of all features, without loading any."""
        self.operators.names.tables_like = lambda name: self._tables.names_like(name)  # noqa: PLW0108 -- loads on first use
        router.add_get("/v1/gate", _on_request(lambda: self.gate.get))
        router.add_get("/v1/mitigations", self._get_mitigations)
        router.add_get("/v1/fire-drills", _on_request(lambda: self._drills.list_drills))
        router.add_post("/v1/fire-drills", _on_request(lambda: self._drills.begin))
        router.add_get("/v1/report", _on_request(lambda: self._reports.compute_report))
        router.add_get("/v1/report/scheduled/{id}", _on_request(lambda: self._reports.compute_report))
        router.add_get("/v1/report/this-week", _on_request(lambda: self._reports.this_week))
        router.add_get("/v1/report/last-week", _on_request(lambda: self._reports.last_week))
        router.add_get("/v1/report/incidents", _on_request(lambda: self._reports.list_incidents))
        router.add_get("/v1/report/outages", _on_request(lambda: self._reports.get_record))
        router.add_get("/v1/reports", _on_request(lambda: self._reports.list_reports))
        router.add_get("/v1/reports/{period}/{file}", _on_request(lambda: self._reports.get_file))
        router.add_get("/v1/customers", _on_request(lambda: self._customers.api.list_customers))
        router.add_get("/v1/customers/report", _on_request(lambda: self._customers.reports.get))
        router.add_get("/v1/customers/export", _on_request(lambda: self._customers.export))
        router.add_post("/v1/customers/send", _on_request(lambda: self._customers.api.send))
        router.add_post("/v1/customers/cancel", _on_request(lambda: self._customers.api.cancel))
        router.add_get("/v1/outages", _on_request(lambda: self._exclusions.list_outages))
        router.add_get("/v1/outages/{id}", _on_request(lambda: self._exclusions.get_outage))
        router.add_get("/v1/incidents/{id}/exclusions", _on_request(lambda: self._exclusions.list_exclusions))
        router.add_get("/v1/incidents/{id}/exclusions/preview", _on_request(lambda: self._exclusions.preview))
        router.add_post("/v1/incidents/{id}/exclude", _on_request(lambda: self._exclusions.exclude))
        router.add_post("/v1/incidents/{id}/include", _on_request(lambda: self._exclusions.include))
        router.add_get("/v1/recorded-times", _on_request(lambda: self._recording.list_recorded))
        router.add_post("/v1/recorded-times", _on_request(lambda: self._recording.record))
        router.add_get("/v1/recorded-times/preview", _on_request(lambda: self._recording.preview))
        router.add_get("/v1/recorded-times/choices", _on_request(lambda: self._recording.choices))
        router.add_delete("/v1/recorded-times/{id}", _on_request(lambda: self._recording.undo))
        router.add_get("/v1/recorded-times/{id}/preview", _on_request(lambda: self._recording.preview_undo))
        router.add_get("/v1/tables", _on_request(lambda: self._tables.tables))
        router.add_get("/v1/tables/{name}", _on_request(lambda: self._tables.table))
        router.add_post(SUBSCRIBE_PATH, _on_request(lambda: self._subscriptions.api.subscribe))
        router.add_post(CONFIRM_PATH, _on_request(lambda: self._subscriptions.api.confirm))
        router.add_post(UNSUBSCRIBE_PATH, _on_request(lambda: self._subscriptions.api.unsubscribe))
        router.add_get(SUBSCRIBERS_PATH, _on_request(lambda: self._subscriptions.api.list_subscribers))
        router.add_post(REMOVE_SUBSCRIBER_PATH, _on_request(lambda: self._subscriptions.api.remove_subscriber))

    async def load_tasks(self, connect: Callable[[str], CollectorClient]) -> dict[str, Work]:
        """Load the features that are configured or have stored work, and return the background tasks by name."""
        config, database = self.engine.config, self.database
        has_drills = config.fire_drill is not None or bool(await database.run(database.fire_drills))
        tasks: dict[str, Work] = {
            "mitigator": self.mitigator.run if self._is_mitigating else _do_nothing,
            "fire-drills": self._drills.run if has_drills else self._run_drills_once_requested,
            "weekly-report": self._schedule_reports(),
            "subscriptions": await self._load_subscriptions(),
        }
        if config.counters_feed is not None:
            tasks["tables"] = await self._open_counter_pipeline(connect(config.counters_feed))
        return tasks

    # --- acknowledgements in PagerDuty ---

    def pagerduty_tasks(self, monotonic: Callable[[], float], stack: AsyncExitStack) -> dict[str, Work]:
        """Return a background task for each destination that has a key for PagerDuty's API, by name."""
        planner = self.engine.committer.planner
        tasks: dict[str, Work] = {}
        for name, settings in planner.routes.with_api_key.items():
            reader = AcknowledgementReader(name, settings, self.engine, self.database, monotonic)
            stack.push_async_callback(reader.close)
            # Reminders and escalations wait briefly while the reader asks whether the page was acknowledged there.
            planner.pager_holds.append(reader.hold_back)
            tasks[f"acknowledgements-{name}"] = reader.run
        return tasks

    # --- deployments ---

    @cached_property
    def gate(self) -> GateApi:
        """The deployment gate."""
        return GateApi(self.engine, self.store_name)

    @cached_property
    def _is_mitigating(self) -> bool:
        """True if mitigation has a hook to call, or has left a journal in an earlier run."""
        config = self.engine.config
        return bool(config.mitigation.hooks or self.call_hook) or (config.data_dir / MITIGATION_JOURNAL).exists()

    @cached_property
    def mitigator(self) -> Mitigator:
        """Automatic mitigation."""
        engine = self.engine

        async def note(incident: str, text: str) -> None:
            await engine.act(OperatorAction(kind="note", by="mitigation", object_id=incident, text=text))

        return Mitigator(
            engine.config.mitigation,
            Journal(engine.config.data_dir / MITIGATION_JOURNAL),
            incidents=engine.evaluator.incidents,
            status=lambda: overview_of(engine.evaluator, engine.now()),
            note=note,
            leads=lambda: self.permit() > 0,
            clock=engine.now,
            call=self.call_hook or hooks.call,
        )

    async def _get_mitigations(self, request: web.Request) -> web.Response:
        if not self._is_mitigating:  # no background task polls then, so bring the decisions up to date here
            await self.mitigator.poll()
        return await self.mitigator.get(request)

    # --- fire drills ---

    @cached_property
    def _drills(self) -> FireDrillRunner:
        config = self.engine.config
        drills = FireDrillRunner(
            config.fire_drill, config.region, self.database, self.engine.committer, clock=self.clock
        )
        self.registry.register(drills)
        self._has_drills.set()
        return drills

    async def _run_drills_once_requested(self) -> None:
        await self._has_drills.wait()
        await self._drills.run()

    def fire_drill_view(self) -> dict[str, Any]:
        """Return the ``fire_drill`` field of the status's ``delivery`` section."""
        if self._has_drills.is_set():
            return self._drills.view()
        return {"next_at": None, "objective_seconds": FireDrill.model_fields["objective_seconds"].default, "last": None}

    # --- reports ---

    @cached_property
    def _reports(self) -> ReportsApi:
        api = ReportsApi(self.engine.config, self.database, self.uptime, self.clock)
        self.stack.push_async_callback(api.close)
        return api

    def _schedule_reports(self) -> Work:
        config, database = self.engine.config, self.database
        if not config.all_reports:
            # Forget how far each report had got, so that one that is added again starts with its next edition.
            return lambda: database.run(database.set_report_marks, {})
        return ScheduledReports(config, database, self.uptime.record, self.clock, self.permit).run

    # --- customers and exclusions ---

    @cached_property
    def _customers(self) -> Customers:
        return Customers(
            self.engine, self.database, self.uptime, self.terms, account=self._mail_account, clock=self.clock
        )

    @cached_property
    def _mail_account(self) -> MailAccount | None:
        if self.engine.config.customer_mail_server is None:
            return None
        return MailAccount(self.engine.config, self.clock, self.permit)

    async def customer_tasks(self, stack: AsyncExitStack) -> dict[str, Work]:
        """Return the background tasks for customers' reports, and for the account that they share with subscribers."""
        tasks: dict[str, Work] = {}
        has_customers = await self._has_or_had_customers()
        if has_customers:
            await self._customers.sent.load()
            stack.push_async_callback(self._customers.close)
            self.registry.register(self._customers)
            tasks |= self._customers.tasks()
            tasks |= self._contract_page_tasks(stack)
        sends_mail = has_customers or self.engine.config.has_subscriptions
        if sends_mail and self._mail_account is not None:
            stack.push_async_callback(self._mail_account.close)
            tasks["customer-mail"] = self._mail_account.run
        return tasks

    def _contract_page_tasks(self, stack: AsyncExitStack) -> dict[str, Work]:
        """Let status pages follow their customers' contracts, and return the task that computes their figures."""
        if not self.engine.config.customers:
            return {}
        sent = self._customers.sent
        pages = ContractPages(
            self.engine, self.uptime, self.terms, sent_versions=sent.versions, needs_review=needs_review
        )
        stack.push_async_callback(pages.close)
        self.status_pages.by_contract = pages.by_contract
        return {"contract-pages": pages.keep_current}

    async def _has_or_had_customers(self) -> bool:
        database = self.database
        has_sent_reports = await database.run(database.has_customer_reports)
        if self.terms.with_removed(self.engine.config.customers) or has_sent_reports:
            return True
        # The ticket about unsent reports must close even if the last customer was removed before any was sent.
        return any(incident.is_about_drafts for incident in await database.run(database.open_incidents))

    @cached_property
    def _exclusions(self) -> ExclusionsApi:
        return ExclusionsApi(self.engine, self.uptime, self.operators, self._computer)

    @cached_property
    def _recording(self) -> RecordingApi:
        return RecordingApi(self.engine, self.uptime, self.operators, self._computer, self.terms)

    @cached_property
    def _computer(self) -> Computer:
        def was_sent(customer: str, period: str) -> bool:
            return bool(self._customers.sent.versions(customer, period))

        return Computer(self.engine, self.uptime, was_sent)

    # --- subscriptions by mail ---

    @cached_property
    def _subscriptions(self) -> Subscriptions:
        return Subscriptions(self.engine, self.database, self.status_pages, self._mail_account)

    async def _load_subscriptions(self) -> Work:
        config, database = self.engine.config, self.database
        if not config.has_subscriptions and not await database.run(database.has_subscription_rows):
            return _do_nothing
        await self._subscriptions.subscribers.load()
        self.registry.register(self._subscriptions)
        return self._subscriptions.run

    # --- request counters of tables ---

    @cached_property
    def _tables(self) -> TablesApi:
        """Queries of the evaluator's counters. The counter pipeline replaces them with queries of its own."""
        return TablesApi(self._counts_of_tables)

    def _counts_of_tables(self) -> CounterSet:
        # A query must not create the detector, which every later snapshot and start would then load.
        evaluator = self.engine.evaluator
        if evaluator.counters is None:
            return CounterSet(evaluator.statistics.objective, evaluator.config.false_pages_each)
        return evaluator.counters.counter_set

    async def _open_counter_pipeline(self, collector: CollectorClient) -> Work:
        engine = self.engine
        objective = engine.evaluator.statistics.objective
        pipeline = await open_counter_pipeline(engine.config, objective, self.database, collector, engine.committer)
        self._tables = TablesApi(lambda: pipeline.counter_set, pipeline.lock)
        self.registry.register(pipeline.metrics)
        engine.counter_pipeline = pipeline
        return pipeline.run_from_checkpoint


async def with_generated_pages(config: CfaConfig, database: EngineDatabase) -> CfaConfig:
    """Return the configuration with the customers' status pages, whose names are kept with the engine's state."""
    if not config.customers:
        return config
    return with_customer_pages(config, await database.run(database.page_key))


def _on_request(find_handler: Callable[[], Handler]) -> Handler:
    """Return a handler that looks the real one up only when a request arrives."""

    async def handle(request: web.Request) -> web.StreamResponse:
        return await find_handler()(request)

    return handle


async def _do_nothing() -> None:
    pass
