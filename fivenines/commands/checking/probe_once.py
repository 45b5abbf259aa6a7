"""Run checks once from this process, as a canary would, and return the results (shell).

``fivenines watch``, ``fivenines test`` and ``fivenines config check --ask`` use this.
"""

import asyncio
import contextlib
from collections.abc import Iterable
from time import monotonic

import msgspec

from canary.client.classify import SUCCESS
from canary.client.faults import Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.probe import HostTools, Probe
from canary.client.resolver import Resolver
from canary.client.trace import AttemptFailed, Trace
from canary.config import CanaryConfig, EndpointConfig
from canary.config.checks import AddressedCheck
from canary.config.names import format_address
from canary.kinds.kind import Kind
from canary.running.usable_checks import setup_problem
from fivenines.commands.checking.check_results import CheckResult
from fivenines.commands.checking.remedies import Written
from fivenines.config import Config
from fivenines.config.check_locations import check_locations
from fivenines_core.io.validation_errors import locate

HOST, LOCATION = "fivenines", "here"
MAX_CONCURRENT_PROBES = 64
"""More could use up this process's file descriptors, or delay each other past their timeouts."""


async def run_configured_checks(config: Config, checks: Iterable[Kind] | None = None) -> list[CheckResult]:
    """Run ``checks`` of a loaded file, or all that this machine runs, with remedies in the terms of that file."""
    tree, written = config.origin.tree, {}
    for check, location in zip(config.canary.checks, check_locations(tree), strict=False):
        _, node, _ = locate(location, tree)  # ``location`` is the check's path of keys in the file
        own_keys = node.value if isinstance(node.value, dict) else ()
        is_shorthand = location[0] == "services"
        written[check.name] = Written(own_keys, is_shorthand)
    checks = config.canary.share_of(*config.own_zones).checks if checks is None else checks
    results = await run_checks(checks, config.canary)
    return [msgspec.structs.replace(result, written=written.get(result.check.name, Written())) for result in results]


async def run_checks(checks: Iterable[Kind], canary: CanaryConfig) -> list[CheckResult]:
    """Probe each address of each check once, with the canaries' timeouts and resolvers; failures are in the results."""
    prepared = [(check, setup_problem(check)) for check in checks]  # it blocks, so it must not run beside a probe
    slots = asyncio.Semaphore(MAX_CONCURRENT_PROBES)
    by_check = await asyncio.gather(*(_run_check(check, problem, canary, slots) for check, problem in prepared))
    return [result for results in by_check for result in _marking_ipv6_failures(results)]


def _marking_ipv6_failures(results: list[CheckResult]) -> list[CheckResult]:
    """Set ``fails_only_over_ipv6`` on the failures, if all IPv4 addresses of a check passed and no other did.

    The remedy then suggests ``ip: 4``. An IPv6 address is recognised by its brackets, as in ``[::1]:443``.
    """
    passed = [result for result in results if result.passed]
    over_ipv4 = [result for result in results if result.address and not result.address.startswith("[")]
    if not passed or passed != over_ipv4:
        return results
    check = results[0].check
    if isinstance(check, AddressedCheck) and check.addresses:  # ``ip`` does not apply to listed addresses
        return results
    return [msgspec.structs.replace(result, fails_only_over_ipv6=not result.passed) for result in results]


async def _run_check(check: Kind, problem: str, canary: CanaryConfig, slots: asyncio.Semaphore) -> list[CheckResult]:
    if problem:
        # The verdict is only a placeholder, which ``setup_problem`` overrules.
        return [CheckResult(check, Trace(), SUCCESS, setup_problem=problem)]
    timeout = check.deadline_seconds or canary.deadline_seconds
    network = Network(Party(HOST, LOCATION, "canary"), {}, PathMap(canary))
    with (
        contextlib.closing(Resolver(canary.resolver, canary.domain_resolvers)) as resolver,
        contextlib.closing(HostTools(HOST, LOCATION, network, resolver)) as tools,
    ):

        async def probe(turn: int, address: str | None) -> CheckResult:
            async with slots:
                trace = await check.attempt(Probe(tools, turn, monotonic() + timeout, address))
            # A result names its address only if the check has addresses to choose from.
            shown_address = (trace.address or address) if address else None
            return CheckResult(check, trace, trace.verdict or SUCCESS, address=shown_address)

        async with slots:
            addresses = await _addresses(check, tools, timeout)
        if check.may_write:  # one at a time, since one run could undo what another has written
            return [await probe(turn, address) for turn, address in enumerate(addresses)]
        return await asyncio.gather(*(probe(turn, address) for turn, address in enumerate(addresses)))


async def _addresses(check: Kind, tools: HostTools, seconds: float) -> list[str | None]:
    """Return the addresses that a canary probes in rotation, or ``[None]`` if the target itself names the only one."""
    if not isinstance(check, AddressedCheck):
        return [None]
    host, port = check.host_and_port
    endpoint = EndpointConfig(name=check.name, host=host, port=port, addresses=check.addresses)
    with contextlib.suppress(AttemptFailed, OSError):  # the probe will report it
        addresses = await asyncio.wait_for(tools.dialer.resolve(endpoint, check, Trace()), seconds)
        if check.addresses or len(addresses) > 1:
            return [format_address(*address) for address in addresses]
    return [None]
