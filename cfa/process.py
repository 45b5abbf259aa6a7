"""Entry point of the alarm engine process: :func:`build` wires its components, :func:`run` serves them (shell).

The main loop evaluates the feed. Notification delivery and the optional features (:mod:`cfa.features`) run beside it as
background tasks.
"""

import asyncio
import logging
import math
import ssl
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any

from aiohttp import web
from msgspec.structs import replace
from prometheus_client import CollectorRegistry

from cfa.api.history import HistoryApi
from cfa.api.metrics import CfaMetrics
from cfa.api.people.links import LinkSigner
from cfa.api.routes import Api, build_access
from cfa.config import CfaConfig
from cfa.config.destinations import destinations_by_name
from cfa.delivery.committing.commit import Committer
from cfa.delivery.committing.dispatch import DeliveryMonitor
from cfa.delivery.destinations.port import DestinationClient
from cfa.delivery.metrics import DeliveryMetrics
from cfa.delivery.planning.overtaken import failing_again
from cfa.delivery.planning.routes import Routes
from cfa.delivery.sending.build import build_destinations, build_pacers, pagers_behind_apprise
from cfa.delivery.sending.heartbeat import HeartbeatSender
from cfa.delivery.sending.known_addresses import keep_addresses_known
from cfa.delivery.sending.outbox import Outbox
from cfa.engine.background import BackgroundTasks, Work
from cfa.engine.engine import Engine
from cfa.engine.evaluator import Evaluator
from cfa.engine.faults import FaultReporter, LeadFaultLog
from cfa.engine.internal_problems import InternalProblemMonitor
from cfa.engine.rebuild import StatisticsRebuilder
from cfa.engine.retention import Retention
from cfa.features import Features, with_generated_pages
from cfa.feeds.collector_client import CollectorClient
from cfa.feeds.port import Feed
from cfa.migrations.database.steps import migrate
from cfa.services.earlier_downtime import keep_earlier_downtime
from cfa.services.live import LiveUptime
from cfa.services.parts_over_budget import OverBudgetReader
from cfa.services.unreadable import idle_services, unchecked_services, unwatched_services
from cfa.state.database import EngineDatabase
from cfa.state.renamed_rows import rename_stored_services
from cfa.uptime.part_calculator import divided_services
from cfa.uptime.terms import TermsHistory
from fivenines_core.io.client_tls import collector_tls
from fivenines_core.io.data_folder import data_folder
from fivenines_core.io.default_paths import ENGINE_DATABASE
from fivenines_core.io.disk_watch import watch_disk
from fivenines_core.io.handover import handing_over
from fivenines_core.io.internal_problems import INTERNAL_PROBLEMS
from fivenines_core.io.listener import listening
from fivenines_core.io.process_metrics import PROCESS
from fivenines_core.model.inventory import Inventory
from fivenines_core.model.listening import listener_url
from fivenines_core.model.status_page import parts_on
from fivenines_core.wire.api_monitoring import Delivery
lazy from cfa.engine.past_volumes import PastVolumeReader
lazy from cfa.engine.usual_shares import UsualShareReader
lazy from cfa.feeds.merged_feed import MergedFeed
lazy from cfa.services.burn_rates import keep_burn_rates
lazy from cfa.standby.pair import PairMember

if TYPE_CHECKING:  # a dataclass reads the types of its fields, which would carry out a lazy import
    from cfa.deployments.mitigation.mitigator import CallHook

logger = logging.getLogger("cfa")


async def open_feed(config: CfaConfig, database: EngineDatabase, stack: AsyncExitStack) -> Feed:
    """Open the feed of one collector, or the merged feed of several.

    If the database was written from a merged feed, its cursors refer to the merged order. It then keeps using a merged
    feed, even if only one collector is left.
    """
    clients = _connect(config, config.feed_urls, stack)
    merge_order = await database.run(database.merge_order)
    if len(config.feed_urls) == 1 and not merge_order:
        return clients[config.feed_urls[0]]
    merged = MergedFeed(clients, merge_order)
    stack.push_async_callback(merged.close)
    return merged


def _connect(config: CfaConfig, urls: Sequence[str], stack: AsyncExitStack) -> dict[str, CollectorClient]:
    tls = collector_tls(config.collector_tls, *urls)
    clients = {url: CollectorClient(url, config.collector_token_file, tls) for url in dict.fromkeys(urls)}
    for client in clients.values():
        stack.push_async_callback(client.close)
    return clients


def look_after_engine(
    engine: Engine, database: EngineDatabase, committer: Committer, stack: AsyncExitStack
) -> dict[str, Work]:
    """Return the background tasks that report fivenines' own problems, such as a full disk, and rebuild statistics."""
    config = engine.config
    faults = FaultReporter(INTERNAL_PROBLEMS)
    engine.evaluator.faults.handler = faults.record
    clients = _connect(config, (*config.feed_urls, *config.ledger_urls), stack)
    problems = InternalProblemMonitor(
        INTERNAL_PROBLEMS,
        list(clients.values()),
        committer,
        urls=list(clients),
        unwatched_services=lambda: unwatched_services(engine.evaluator),
        unchecked_services=lambda: unchecked_services(engine.evaluator),
        idle_services=lambda: idle_services(engine.evaluator),
    )
    ledgers = [clients[url] for url in config.ledger_urls]
    tasks: dict[str, Work] = {
        "disk": partial(watch_disk, config.data_dir, "alarm engine"),
        "faults": faults.run,
        "troubles": problems.run,
        "addresses": partial(keep_addresses_known, config.destinations),
        "rebuild": StatisticsRebuilder(engine, database, ledgers).run,
    }
    if services := engine.evaluator.services_without_usual_shares():
        tasks["usual-shares"] = UsualShareReader(engine, ledgers, services).run
    if any(service.polled_sources for service in config.inventory.services.values()):
        tasks["past-volumes"] = PastVolumeReader(engine, ledgers).run
    return tasks


@dataclass(frozen=True, slots=True)
class Ports:
    """The alarm engine's replaceable dependencies: the evaluator class, its network connections and its clocks.

    Simulations and tests pass their own. ``internal_problems`` builds the tasks that watch fivenines itself.
    ``call_hook`` replaces the real call of a mitigation hook.
    """

    evaluator_class: type[Evaluator] = Evaluator
    collectors: Callable[[CfaConfig, EngineDatabase, AsyncExitStack], Awaitable[Feed]] = open_feed
    destinations: Callable[[CfaConfig], Sequence[DestinationClient]] = build_destinations
    internal_problems: Callable[[Engine, EngineDatabase, Committer, AsyncExitStack], dict[str, Work]] = (
        look_after_engine
    )
    call_hook: CallHook | None = None
    clock: Callable[[], float] = time.time
    monotonic: Callable[[], float] = time.monotonic


@dataclass(frozen=True, slots=True)
class AlarmEngine:
    """The wired components of the alarm engine. ``jobs`` holds the functions to run as background tasks, by name."""

    engine: Engine
    api: Api
    app: web.Application
    features: Features
    background: BackgroundTasks
    jobs: dict[str, Work]

    async def run(self) -> None:
        """Run until cancelled or until the evaluation loop raises. A failing background task affects only itself."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self.engine.run(), name="cfa-engine")
            for name, work in self.jobs.items():
                tasks.create_task(self.background.supervise(name, work), name=f"cfa-{name}")


async def run(config: CfaConfig, ready: asyncio.Event | None = None, ports: Ports | None = None) -> None:
    """Run the alarm engine until cancelled.

    ``ready`` is set once the API listens; ``GET /ready`` reports when entries are also being evaluated. Raises
    ``OSError`` if the port is in use or the data folder cannot be written, and ``RuntimeError`` if a destination needs
    a package that is not installed.
    """
    with data_folder(config.data_dir, "alarm engine"), EngineDatabase(config.data_dir / ENGINE_DATABASE) as database:
        await database.run(rename_stored_services, config.data_dir / ENGINE_DATABASE, config.inventory.renames)
        run_active = partial(_run_active, config, database, ports or Ports(), ready)
        if config.pair is None:
            await run_active()
        else:
            await database.run(database.track_changes)
            tls = collector_tls(config.collector_tls, *config.feed_urls)
            await PairMember(config, database, tls, build_access(config)).run(run_active, ready)


async def _run_active(
    config: CfaConfig,
    database: EngineDatabase,
    ports: Ports,
    ready: asyncio.Event | None,
    pair: PairMember | None = None,
) -> None:
    async with AsyncExitStack() as stack:
        stack.enter_context(handing_over())  # in a pair, an engine also ends while its component goes on
        alarm_engine = await stack.enter_async_context(build(config, database, ports, pair))
        await stack.enter_async_context(listening(alarm_engine.app, config.host, config.port))
        logger.info(
            "alarm engine listens on %s and evaluates from entry %d",
            listener_url(config.host, config.port),
            alarm_engine.engine.progress.cursor,
        )
        if ready is not None:
            ready.set()
        await alarm_engine.run()


@asynccontextmanager
async def build(
    config: CfaConfig, database: EngineDatabase, ports: Ports, pair: PairMember | None = None
) -> AsyncIterator[AlarmEngine]:
    """Build the alarm engine from stored state. ``pair`` is given if the engine is part of an active/standby pair."""
    await database.run(database.migrate, partial(migrate, config=config))
    config = await with_generated_pages(config, database)
    terms = await _record_terms(config, database, ports.clock())
    async with AsyncExitStack() as stack:
        feed = await ports.collectors(config, database, stack)
        clients = ports.destinations(config)
        for destination in clients:
            stack.push_async_callback(destination.close)
        routes = Routes.from_config(config.destinations, config.routes, config.escalations)
        routes.taking_acknowledgements |= pagers_behind_apprise(config)
        clocks = {"clock": ports.clock, "monotonic": ports.monotonic}
        engine = await Engine.open(config, database, feed, ports.evaluator_class, routes, **clocks)
        engine.evaluator.lead_faults.handler = LeadFaultLog().record
        background = BackgroundTasks(ports.clock)
        # ``permit`` returns the seconds for which this engine may still send. In a pair, that ends with its lease.
        permit = pair.lease_seconds_left if pair is not None else lambda: math.inf
        paces = build_pacers(config)
        sign = (await _build_signer(config, database)).sign
        outbox = Outbox(
            database, clients, paces=paces, permit=permit, supervise=background.supervise, sign=sign, **clocks
        )
        committer = engine.committer
        committer.wake = outbox.wake  # so that new notifications are sent at once
        outbox.failing_again = partial(failing_again, committer.planner.tracked)
        monitor = DeliveryMonitor(
            config, database, outbox, committer, clock=ports.clock, is_reading_backlog=engine.is_reading_backlog
        )
        heartbeat = _build_heartbeat(config, engine, monitor.can_reach_nobody)
        metrics = CfaMetrics(engine, outbox)
        delivery_metrics = DeliveryMetrics(outbox, monitor, heartbeat, alone=pair is None)
        registry = _build_registry(PROCESS, metrics, delivery_metrics, background)

        # The API calls this only when it serves a request. By then ``features``, which needs the API, has been built.
        def delivery() -> Delivery:
            return replace(
                monitor.view,
                heartbeat=heartbeat.view() if heartbeat else None,
                pair=pair.view() if pair else None,
                fire_drill=features.fire_drill_view(),
            )

        uptime = _open_uptime(engine, database, terms.dated(config.inventory, ports.clock()), stack)
        ledger_tls = collector_tls(config.collector_tls, *config.ledger_urls)
        api = Api(
            engine,
            database,
            metrics,
            registry,
            delivery=delivery,
            failed_tasks=background.view,
            uptime=uptime,
            ledger_tls=ledger_tls,
        )
        app = _build_application(engine, database, api, ledger_tls)
        store_name = api.services.catalogue.store
        features = Features(
            engine=engine,
            database=database,
            uptime=uptime,
            status_pages=api.status_pages,
            registry=registry,
            store_name=store_name,
            clock=ports.clock,
            permit=permit,
            call_hook=ports.call_hook,
            operators=api.operators,
            terms=terms,
            stack=stack,
        )
        features.add_routes(app.router)
        if pair is not None:
            _wire_pair(pair, engine, app, registry)
        jobs: dict[str, Work] = {"outbox": outbox.run, "dispatch": monitor.run}
        jobs["tickets"] = partial(background.report_failures, committer)
        jobs |= ports.internal_problems(engine, database, committer, stack)
        jobs["retention"] = Retention(database, ports.clock).run
        jobs |= await features.load_tasks(lambda url: _connect(config, [url], stack)[url])
        jobs["earlier-downtime"] = partial(keep_earlier_downtime, engine.evaluator, uptime)
        if config.burn_rates or engine.evaluator.burn_rates.incidents():
            jobs["burn-rates"] = partial(keep_burn_rates, engine, uptime)
        if divided_services(config.inventory):
            jobs["part-budgets"] = OverBudgetReader(engine.evaluator, api.parts.live_parts).run
        if parts_on(config.status_pages):
            jobs["published-parts"] = api.status_pages.part_counts.keep_current
        jobs |= await features.customer_tasks(stack)
        jobs |= features.pagerduty_tasks(ports.monotonic, stack)
        if heartbeat is not None:
            stack.push_async_callback(heartbeat.close)
            jobs["heartbeat"] = heartbeat.run
        yield AlarmEngine(engine, api, app, features, background, jobs)


async def _record_terms(config: CfaConfig, database: EngineDatabase, now: float) -> TermsHistory:
    """Store the objectives and contracts that have changed since the last start, and return their whole history."""
    renames = config.inventory.renames
    recorded = await database.run(database.terms)
    changed = list(TermsHistory(recorded, renames).changes(config, now))
    if changed:
        await database.run(database.add_terms, changed)
    return TermsHistory([*recorded, *changed], renames)


async def _build_signer(config: CfaConfig, database: EngineDatabase) -> LinkSigner:
    """Build the signer of acknowledgement links. Only the destinations that people read get such links."""
    names = {name for name, each in destinations_by_name(config.destinations).items() if each.traits.reader == "people"}
    return LinkSigner(await database.run(database.signing_key), names)


def _open_uptime(engine: Engine, database: EngineDatabase, inventory: Inventory, stack: AsyncExitStack) -> LiveUptime:
    ledgers = _connect(engine.config, engine.config.ledger_urls, stack)
    uptime = LiveUptime(engine, database, list(ledgers.values()), inventory)
    stack.push_async_callback(uptime.close)
    return uptime


def _build_heartbeat(config: CfaConfig, engine: Engine, can_reach_nobody: Callable[[], bool]) -> HeartbeatSender | None:
    """Build the heartbeat, which promises that an outage would be noticed and that its page could go somewhere."""
    if config.heartbeat is None:
        return None
    return HeartbeatSender(
        config.heartbeat, lambda: engine.is_evaluating and not can_reach_nobody(), {"region": config.region}
    )


def _wire_pair(pair: PairMember, engine: Engine, app: web.Application, registry: CollectorRegistry) -> None:
    pair.add_routes(app.router)
    registry.register(pair)
    pair.is_healthy = engine.can_save


def _build_registry(*collectors: Any) -> CollectorRegistry:
    registry = CollectorRegistry()
    for collector in collectors:
        registry.register(collector)
    return registry


def _build_application(
    engine: Engine, database: EngineDatabase, api: Api, ledger_tls: ssl.SSLContext | None
) -> web.Application:
    app = api.application()
    history = HistoryApi(engine, database, api.services, api.parts, ledger_tls)
    api.add_ledger_routes(app, ledger_tls)
    app.router.add_get("/v1/history", history.get)
    return app
