"""Entry point of the alarm engine process: :func:`build` wires its components, :func:`run` serves them (shell).

The main loop evaluates the feed, the collector's ordered stream of results. Notification delivery, mitigation, fire
drills and weekly reports run beside it as background tasks.
"""

import asyncio
import logging
import math
import ssl
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from functools import partial
from typing import Any

from aiohttp import web
from prometheus_client import CollectorRegistry

from cfa.api.history import HistoryApi
from cfa.api.metrics import CfaMetrics
from cfa.api.reports import ReportsApi
from cfa.api.routes import Api, access_of
from cfa.api.tables import TablesApi
from cfa.config import CfaConfig
from cfa.delivery.build import destinations, paces
from cfa.delivery.commit import Committer, machinery_plan
from cfa.delivery.destinations.port import Destination
from cfa.delivery.dispatch import Dispatch
from cfa.delivery.fire_drill_runner import FireDrills
from cfa.delivery.heartbeat import Heartbeat
from cfa.delivery.metrics import DeliveryMetrics
from cfa.delivery.outbox import Outbox
from cfa.delivery.routes import Routes
from cfa.deployments.mitigation import hooks
from cfa.deployments.mitigation.mitigator import CallHook, Journal, Mitigator
from cfa.engine.background import BackgroundTasks, Work
from cfa.engine.counters.runner import TableLane
from cfa.engine.counters.source import CountersSource
from cfa.engine.engine import Engine
from cfa.engine.evaluator import Judgement
from cfa.engine.standby import SideBySide
from cfa.engine.state.database import StateStore
from cfa.feeds.feed import CollectorClient
from cfa.feeds.port import Feed
from cfa.feeds.several import MergedFeed
from cfa.incidents.actions import Action
from cfa.reports.weekly import WeeklyReports
from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.data_folder import data_folder
from fivenines_core.io.listener import listening
from fivenines_core.io.process_metrics import PROCESS

logger = logging.getLogger("cfa")


async def collectors(config: CfaConfig, store: StateStore, stack: AsyncExitStack) -> Feed:
    """Open the feed of one collector, or the merged feed of several.

    A database that already holds a merge order keeps using a merged feed, even with a single collector.
    """
    tls = _tls(config, config.feed_urls)
    clients = {url: CollectorClient(url, config.collector_token_file, tls) for url in config.feed_urls}
    for client in clients.values():
        stack.push_async_callback(client.close)
    merge_order = await store.run(store.merged)
    if len(config.feed_urls) == 1 and not merge_order:
        return clients[config.feed_urls[0]]
    merged = MergedFeed(clients, merge_order)
    stack.push_async_callback(merged.close)
    return merged


def _tls(config: CfaConfig, urls: Iterable[str]) -> ssl.SSLContext | None:
    tls, is_needed = config.collector_tls, any(url.startswith("https:") for url in urls)
    return client_tls(tls.ca_file, tls.certificate_file, tls.key_file) if is_needed else None


@dataclass(frozen=True, slots=True)
class Ports:
    """The alarm engine's dependencies that a simulation replaces.

    These are the evaluator class (``judgement``), the connections to collectors, destinations and hooks, and the
    clocks.
    """

    judgement: type[Judgement] = Judgement
    collectors: Callable[[CfaConfig, StateStore, AsyncExitStack], Awaitable[Feed]] = collectors
    destinations: Callable[[CfaConfig], Sequence[Destination]] = destinations
    call_hook: CallHook = hooks.call
    clock: Callable[[], float] = time.time
    monotonic: Callable[[], float] = time.monotonic


@dataclass(frozen=True, slots=True)
class AlarmEngine:
    """The wired components of the alarm engine. ``works`` holds the background tasks by name."""

    engine: Engine
    api: Api
    app: web.Application
    mitigator: Mitigator
    background: BackgroundTasks
    works: dict[str, Work]

    async def run(self) -> None:
        """Run until cancelled or until the evaluation loop raises. A failing background task affects only itself."""
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(self.engine.run(), name="cfa-engine")
            for name, work in self.works.items():
                tasks.create_task(self.background.keep(name, work), name=f"cfa-{name}")


async def run(config: CfaConfig, ready: asyncio.Event | None = None, ports: Ports | None = None) -> None:
    """Run the alarm engine until cancelled.

    ``ready`` is set once the API listens; ``GET /ready`` reports when entries are also being evaluated. Raises
    ``OSError`` if the port is in use or the data folder cannot be written, and ``RuntimeError`` if a destination needs
    a package that is not installed.
    """
    with data_folder(config.data_dir, "alarm engine"), StateStore(config.data_dir / "cfa.sqlite") as store:
        await store.run(store.forget_old, time.time())
        run_active = partial(_judge, config, store, ports or Ports(), ready)
        if config.pair is None:
            await run_active()
        else:
            await store.run(store.track)
            tls = _tls(config, config.feed_urls)
            await SideBySide(config, store, tls, access_of(config)).run(run_active, ready)


async def _judge(
    config: CfaConfig, store: StateStore, ports: Ports, ready: asyncio.Event | None, side: SideBySide | None = None
) -> None:
    async with build(config, store, ports, side) as alarm_engine, listening(alarm_engine.app, config.host, config.port):
        logger.info("judging on http://%s:%d from entry %d", config.host, config.port, alarm_engine.engine.cursor)
        if ready is not None:
            ready.set()
        await alarm_engine.run()


@asynccontextmanager
async def build(
    config: CfaConfig, store: StateStore, ports: Ports, side: SideBySide | None = None
) -> AsyncIterator[AlarmEngine]:
    """Build the alarm engine from stored state. ``pair`` is its role in an active/standby pair, and outlives it."""
    async with AsyncExitStack() as stack:
        feed = await ports.collectors(config, store, stack)
        targets = ports.destinations(config)
        for destination in targets:
            stack.push_async_callback(destination.close)
        routes = Routes.of(config.destinations, config.routes)
        clocks = {"clock": ports.clock, "monotonic": ports.monotonic}
        engine = await Engine.open(config, store, feed, ports.judgement, routes, **clocks)
        background = BackgroundTasks(ports.clock)
        permit = side.permit if side is not None else lambda: math.inf
        outbox = Outbox(store, targets, paces=paces(config), clock=ports.clock, permit=permit, keep=background.keep)
        engine.on_told(outbox.wake)
        dispatch = Dispatch(config, store, outbox, clock=ports.clock)
        heartbeat_config, labels = config.heartbeat, {"region": config.region}
        heartbeat = None if heartbeat_config is None else Heartbeat(heartbeat_config, lambda: engine.is_fed, labels)
        internal_committer = Committer(store, machinery_plan(routes, config.region), outbox.wake)
        drills = FireDrills(config.fire_drill, config.region, store, internal_committer, clock=ports.clock)
        registry, metrics = CollectorRegistry(), CfaMetrics(engine, outbox)
        registry.register(PROCESS)
        for collector in (
            metrics,
            DeliveryMetrics(outbox, dispatch, heartbeat, alone=side is None),
            background,
            drills,
        ):
            registry.register(collector)

        def internal_status() -> dict[str, Any]:
            liveness = {"heartbeat": heartbeat and heartbeat.view(), "pair": side and side.view()}
            delivery = {**dispatch.view, **liveness, "fire_drill": drills.view()}
            return {"delivery": delivery, "tasks": background.view()}

        api = Api(engine, store, metrics, registry, machinery=internal_status)
        mitigator = _mitigator(config, engine, ports.call_hook, lambda: permit() > 0)
        app = api.application()
        app.router.add_get("/v1/mitigations", mitigator.answer)
        app.router.add_get("/v1/history", HistoryApi(engine, api.services, _tls(config, config.ledger_urls)).answer)
        drills.add_routes(app.router)
        ReportsApi(config, store, ports.clock).add_routes(app.router)
        if side is not None:
            side.add_routes(app.router)
            registry.register(side)
            side.is_fit = engine.can_save
        works: dict[str, Work] = {"outbox": outbox.run, "dispatch": dispatch.run, "mitigator": mitigator.run}
        works |= {"tickets": partial(background.tell, internal_committer), "fire-drills": drills.run}
        works["weekly-report"] = WeeklyReports(config, store, ports.clock, permit).run
        works |= await _tables(config, store, stack, engine, (app.router, registry, outbox.wake))
        if heartbeat is not None:
            stack.push_async_callback(heartbeat.close)
            works["heartbeat"] = heartbeat.run
        yield AlarmEngine(engine, api, app, mitigator, background, works)


async def _tables(
    config: CfaConfig,
    store: StateStore,
    stack: AsyncExitStack,
    engine: Engine,
    places: tuple[web.UrlDispatcher, CollectorRegistry, Callable[[], None]],
) -> dict[str, Work]:
    """Start the separate pipeline for bulk counters if one is configured, and return its background task.

    The API's queries about tables go to that pipeline if it exists, and otherwise to the main evaluator.
    """
    url, (router, registry, wake) = config.counters_feed, places
    if url is None:
        TablesApi(lambda: engine.judge.counters.fleet).add_routes(router)
        return {}
    collector = CollectorClient(url, config.collector_token_file, _tls(config, [url]))
    stack.push_async_callback(collector.close)
    settings = (config.region, engine.judge.intake.objective, config.false_pages_each, config.table_groups)
    routes = Routes.of(config.destinations, config.routes)
    pipeline = await TableLane.open(config.data_dir / "tables", store, CountersSource(collector), settings, routes)
    TablesApi(lambda: pipeline.fleet, pipeline.lock).add_routes(router)
    registry.register(pipeline.figures)
    pipeline.on_told(wake)
    engine.beside, engine.acted = pipeline.open_incidents, pipeline.act
    return {"tables": pipeline.live}


def _mitigator(config: CfaConfig, engine: Engine, call: CallHook, leads: Callable[[], bool]) -> Mitigator:
    async def note(incident: str, text: str) -> None:
        await engine.act(Action(kind="note", by="mitigation", subject=incident, text=text))

    return Mitigator(
        config.mitigation,
        Journal(config.data_dir / "mitigation.json"),
        incidents=engine.judge.incidents,
        status=lambda: engine.judge.overview(engine.now()),
        note=note,
        leads=leads,
        clock=engine.now,
        call=call,
    )
