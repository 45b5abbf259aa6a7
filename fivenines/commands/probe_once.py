"""Asks checks once, as a canary would, and keeps what came of it (shell)."""

import asyncio
from collections.abc import Iterable
from time import monotonic

from canary.client.attempt import tls_context
from canary.client.classify import Verdict, failed
from canary.client.faults import Component
from canary.client.network import Network
from canary.client.path import Map
from canary.client.resolver import Resolver
from canary.client.trace import Trace
from canary.config import CanaryConfig
from canary.config.checks import AnyCheck, HttpCheck, PythonCheck, TlsCheck, target
from canary.kinds.checks import Checks, load_probe
from canary.schedule.plan import Host
from fivenines.commands.answers import Answer
from fivenines_core.wire.observation import Phase

ASKER = Host("fivenines", "here", 0)


async def ask(checks: Iterable[AnyCheck], canary: CanaryConfig) -> list[Answer]:
    """One attempt at each, all at a time, with the canaries' own deadlines and name servers; what fails is in the answer."""
    prepared = [(check, _hindrance(check)) for check in checks]  # first, since it would hold up attempts under way
    return await asyncio.gather(*(_ask(check, canary, hindrance) for check, hindrance in prepared))


def _hindrance(check: AnyCheck) -> Verdict | None:
    """What this machine lacks to ask: an authority's file, or the function of a Python check."""
    authority = getattr(check, "ca_file", None)
    try:
        tls_context(str(authority) if authority else None)
        if isinstance(check, PythonCheck):
            load_probe(check.probe)
    except OSError as error:
        return failed("certificate_unknown_ca", Phase.TLS, f"{authority}: {error.strerror}")
    except ValueError as error:
        return failed("check_raised", Phase.SEMANTIC, str(error))
    return None


async def _ask(check: AnyCheck, canary: CanaryConfig, hindrance: Verdict | None) -> Answer:
    if hindrance is not None:
        return Answer(check, Trace(), hindrance)
    trace, verdict = await _attempt(check, canary)
    shown = trace
    if isinstance(check, HttpCheck) and trace.tls_ms is not None:  # an answer over TLS: when does its certificate end?
        where = target(check.url)
        certificate = TlsCheck(
            kind="tls", name=check.name, host=where.host, port=where.port, ca_file=check.ca_file, min_days=0
        )
        shown, _ = await _attempt(certificate, canary)
    return Answer(check, trace, trace.warning or verdict, shown.certificate_days)


async def _attempt(check: AnyCheck, canary: CanaryConfig) -> tuple[Trace, Verdict]:
    network = Network(Component(ASKER.name, ASKER.zone, "canary"), {}, Map(canary))
    resolver = Resolver(canary.resolver, canary.domain_resolvers)
    checks = Checks((check,), ASKER, network, resolver)
    try:
        return await checks.run(check, 0, monotonic() + (check.deadline_seconds or canary.deadline_seconds))
    finally:
        checks.close()
        resolver.close()
