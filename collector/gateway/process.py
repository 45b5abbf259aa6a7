"""Run the gateway: its listener, its poll of the collector, and its exchange with the other gateway (shell)."""

import asyncio
import logging
import time
from pathlib import Path

import aiohttp

from collector.config.gateway import GatewayConfig
from collector.gateway.boards import AssignmentBoard, ConfirmationRelay
from collector.gateway.certificate import Certificate
from collector.gateway.declared import DeclaredLocations
from collector.gateway.folder import CachedRegistry, GatewayFolder
from collector.gateway.pair import Pair
from collector.gateway.quiet_log import QuietLog
from collector.gateway.routes import GatewayApi
from collector.gateway.upstream import CollectorAddress, Upstream
from fivenines_core.io.access import AccessPolicy, Token
from fivenines_core.io.http_client import http_session
from fivenines_core.io.listener import ListenerOptions, listening

logger = logging.getLogger("gateway")

REGISTRY_POLL_SECONDS = 0.25
RETRY_SECONDS = 0.5
SAVE_GRANTS_SECONDS = 10.0


async def run(
    config: GatewayConfig,
    state_dir: Path,
    collector: CollectorAddress,
    board: AssignmentBoard,
    ready: asyncio.Event | None = None,
) -> None:
    """Serve the assignments on ``board`` until cancelled. Raises ``OSError`` or ``ValueError`` if it cannot start."""
    folder = GatewayFolder(config.folder(state_dir))
    AccessPolicy(Token("collector.token_file", collector.token_file)).load()
    folder.update_registry(lambda registry: registry)  # from now on, a missing file is a fault and not "no locations"
    declared = DeclaredLocations(config.tokens_dir, folder, lambda: board.zones)
    declared.poll(time.monotonic())
    certificate, registry, relay = Certificate(config, folder), CachedRegistry(folder), ConfirmationRelay()
    board.honour(folder.read_grants())
    options = ListenerOptions(
        connections_max=config.connections_max,
        tls=certificate.context if config.tls else None,
        decompress=False,
        cancel_on_hangup=True,
    )
    async with http_session(cookie_jar=aiohttp.DummyCookieJar()) as session:
        pair = None
        if config.peer is not None:
            if collector.token_file is None:
                raise ValueError("gateway.peer needs collector.token_file, with the same token on both machines")
            pair = Pair(
                config.peer,
                collector.token_file,
                folder,
                board,
                session,
                identity=lambda: (config.url, certificate.pin),
            )
        upstream = Upstream(collector, session)
        api = GatewayApi(registry, board, relay, upstream, pair)
        async with listening(api.build_application(), *config.address, options), asyncio.TaskGroup() as group:
            with folder.listening_on(config.address):
                logger.info("gateway listens on %s, for the collector %s", config.address, collector.url)
                group.create_task(_relay_confirmation_requests(upstream, relay))
                group.create_task(_save_grants(board, folder))
                group.create_task(declared.follow())
                if pair is not None:
                    group.create_task(pair.run())
                if ready is not None:
                    ready.set()
                await _announce_changes(registry, api)


async def _announce_changes(registry: CachedRegistry, api: GatewayApi) -> None:
    """End the held polls of revoked tokens, and tell the other gateway, whenever the registry changes."""
    known = registry()
    while True:
        await asyncio.sleep(REGISTRY_POLL_SECONDS)
        if (current := registry()) is not known:
            known = current
            api.wake_polls()


async def _save_grants(board: AssignmentBoard, folder: GatewayFolder) -> None:
    """Save the grants, which say what each location may report on, whenever they have changed.

    They are immutable, so a change makes a new object. A reload signals its change at once. Grants from the other
    gateway are noticed, and a failed write is retried, within ``SAVE_GRANTS_SECONDS``.
    """
    saved, quiet = None, QuietLog()
    while True:
        if (grants := board.grants) is saved:
            await board.changed.wait(SAVE_GRANTS_SECONDS)
            continue
        try:
            await asyncio.to_thread(folder.write_grants, grants.all())
            saved = grants
        except OSError as error:
            quiet.warning("grants", f"cannot save which checks the locations were given: {error}")
            await asyncio.sleep(SAVE_GRANTS_SECONDS)


async def _relay_confirmation_requests(upstream: Upstream, relay: ConfirmationRelay) -> None:
    after = 0
    while True:
        if (page := await upstream.confirmation_requests(after)) is None:
            await asyncio.sleep(RETRY_SECONDS)
        else:
            relay.add(page.asks)
            after = page.after
