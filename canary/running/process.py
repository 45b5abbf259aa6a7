"""Build and run a canary process, which sends the probes of one availability zone (shell).

The process runs several canary hosts. Each is an independent sender, with its own connections, self-check and spool.

This module adds the admin server to them. :mod:`canary.running.zone` runs the hosts, :mod:`canary.running.check_worker`
sends the probes, and :mod:`canary.reporting.reporter` delivers the results to a collector.
"""

import asyncio
import contextlib
import logging
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import dataclass, field
from typing import Any

from prometheus_client import CollectorRegistry

from canary.client.faults import Fault
from canary.config import CanaryConfig
from canary.reporting.confirmation_requests import ConfirmationSource
from canary.reporting.metrics import Metrics
from canary.reporting.own_report import build_report
from canary.reporting.transport_setup import ResultTransport, Secret, build_result_transport, confirmation_sources
from canary.running.admin import AdminListener
from canary.running.host import Surroundings
from canary.running.live_config import LiveConfig
from canary.running.usable_checks import RETRY_SECONDS, usable_checks
from canary.running.zone import Zone
from canary.schedule.plan import Host, hosts
from canary.self_check.selfcheck import serve_loopback
from fivenines_core.io.process_metrics import VERSION
from fivenines_core.wire.canary_report import CanaryReport

logger = logging.getLogger("canary")


@dataclass(frozen=True, slots=True)
class Ports:
    """The dependencies that a simulation replaces, with the real ones as defaults.

    ``build_transport`` builds a host's link to the collectors. ``confirmations`` builds the listeners for a collector's
    requests to repeat a probe that failed in another zone. ``serve`` runs the admin HTTP server. ``faults`` holds the
    faults that a drill has injected, by id.
    """

    build_transport: Callable[[CanaryConfig, Host, str, Secret], ResultTransport] = build_result_transport
    confirmations: Callable[[CanaryConfig, Secret], Sequence[ConfirmationSource]] = confirmation_sources
    serve: Callable[[AdminListener, str, int, Callable[[], None]], Coroutine[Any, Any, None]] = AdminListener.run
    faults: dict[str, Fault] = field(default_factory=dict)


async def run(
    config: CanaryConfig | LiveConfig, zone: str, ready: asyncio.Event | None = None, *, ports: Ports | None = None
) -> None:
    """Run the hosts of ``zone`` until cancelled. Raises ``ValueError`` or ``OSError`` for unusable settings.

    They get only the checks and endpoints of their zone, and idle if there are none. They follow each change of a
    :class:`LiveConfig` in place. ``ready`` is set once the partition keys to probe are known for every DynamoDB table,
    and a collector has acknowledged a batch of results from every host.

    A check that lacks a file, a script or a driver is left out until it has that. The hosts name it in their reports,
    from which the alarm engine opens a ticket.
    """
    live = config if isinstance(config, LiveConfig) else LiveConfig(config)
    ports, metrics = ports or Ports(), Metrics(CollectorRegistry())
    # These two functions share ``report`` and ``running``, which are first set below, before either can be called.
    report: CanaryReport

    def apply(changed: CanaryConfig) -> None:
        nonlocal report
        share, unusable = usable_checks(_share_of(changed, zone))
        running.apply(share)
        report = build_report(share, zone, VERSION, unusable)

    async def retry_unusable_checks() -> None:
        while True:
            await asyncio.sleep(RETRY_SECONDS)
            if not report.unusable_count:
                continue
            # Loading a script or a driver is slow, so it is tried in a thread. ``apply`` then finds it loaded.
            retried = await asyncio.to_thread(usable_checks, live.current.share_of(zone))
            if len(retried.unusable) < report.unusable_count:
                apply(live.current)

    loopback, loopback_port = await serve_loopback()
    with contextlib.closing(loopback), live.followed_by(apply) as first:
        config, unusable = usable_checks(_share_of(first, zone))
        report = build_report(config, zone, VERSION, unusable)
        surroundings = Surroundings(
            all_hosts=hosts(config),
            metrics=metrics,
            report=lambda: report,
            loopback_port=loopback_port,
            build_transport=ports.build_transport,
            confirmations=ports.confirmations,
            faults=ports.faults,
        )
        with contextlib.closing(Zone(config, zone, surroundings)) as running:
            names = frozenset(host.host.name for host in running.hosts)
            listening = asyncio.Event()
            admin = AdminListener(
                ports.faults,
                names,
                metrics,
                config,
                running.not_ready_reason,
                is_private=lambda: live.current.inventory.is_private,
            )
            async with asyncio.TaskGroup() as group:
                host, port = config.admin_host, config.admin_port(zone)
                group.create_task(ports.serve(admin, host, port, listening.set))
                await listening.wait()
                logger.info("%s listens on %s:%d", zone, host, port)
                group.create_task(running.run())
                group.create_task(retry_unusable_checks())
                await running.wait_until_ready()
                logger.info("%s is ready", zone)
                if ready is not None:
                    ready.set()


def _share_of(config: CanaryConfig, zone: str) -> CanaryConfig:
    """Return the settings with only the targets of ``zone``. Raises ``ValueError`` if they are unusable."""
    if zone not in config.zones:
        raise ValueError(f"zone {zone} is not configured; zones: {', '.join(config.zones)}")
    if not config.collectors and config.jetstream is None:
        raise ValueError("canary.collectors is empty: name at least one collector to report to")
    return config.share_of(zone)
