"""Run checks once from this process, as a canary would, and return the results (shell).

``fivenines watch`` and ``fivenines config check --ask`` use this.
"""

import asyncio
from collections.abc import Iterable
from time import monotonic

from canary.client.classify import Verdict, failed
from canary.client.faults import Component
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.resolver import Resolver
from canary.client.tls import tls_context
from canary.client.trace import Trace
from canary.config import CanaryConfig
from canary.kinds.http import HttpCheck
from canary.kinds.registry import AnyCheck
from canary.kinds.runner import CheckRunner
from canary.kinds.tls import TlsCheck
from canary.schedule.plan import Host
from canary.web.urls import parse_target
from fivenines.commands.check_results import CheckResult
from fivenines_core.wire.observation import Phase

LOCAL_HOST = Host("fivenines", "here", 0)


async def run_checks(checks: Iterable[AnyCheck], canary: CanaryConfig) -> list[CheckResult]:
    """Run each check once, concurrently, with the canaries' deadlines and resolvers; failures are in the results."""
    prepared = [
        (check, _setup_failure(check)) for check in checks
    ]  # up front: loading blocks, and would delay running attempts
    return await asyncio.gather(*(_run_check(check, canary, setup_failure) for check, setup_failure in prepared))


def _setup_failure(check: AnyCheck) -> Verdict | None:
    """Return a failed verdict if the check's CA file or Python function cannot be loaded on this machine."""
    ca_file = getattr(check, "ca_file", None)
    try:
        tls_context(str(ca_file) if ca_file else None)
        check.prepare()
    except OSError as error:
        return failed("certificate_unknown_ca", Phase.TLS, f"{ca_file}: {error.strerror}")
    except ValueError as error:
        return failed("check_raised", Phase.SEMANTIC, str(error))
    return None


async def _run_check(check: AnyCheck, canary: CanaryConfig, setup_failure: Verdict | None) -> CheckResult:
    if setup_failure is not None:
        return CheckResult(check, Trace(), setup_failure)
    trace, verdict = await _attempt(check, canary)
    certificate_trace = trace
    if isinstance(check, HttpCheck) and trace.tls_ms is not None:  # HTTPS: also look up the certificate's expiry
        address = parse_target(check.url)
        certificate = TlsCheck(
            kind="tls", name=check.name, host=address.host, port=address.port, ca_file=check.ca_file, min_days=0
        )
        certificate_trace, _ = await _attempt(certificate, canary)
    return CheckResult(check, trace, trace.warning or verdict, certificate_trace.certificate_days)


async def _attempt(check: AnyCheck, canary: CanaryConfig) -> tuple[Trace, Verdict]:
    network = Network(Component(LOCAL_HOST.name, LOCAL_HOST.zone, "canary"), {}, PathMap(canary))
    resolver = Resolver(canary.resolver, canary.domain_resolvers)
    runner = CheckRunner((check,), LOCAL_HOST, network, resolver)
    try:
        return await runner.run(check, 0, monotonic() + (check.deadline_seconds or canary.deadline_seconds))
    finally:
        runner.close()
        resolver.close()
