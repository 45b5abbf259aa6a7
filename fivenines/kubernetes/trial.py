"""Probe new routes until they work, since a host's name and certificate may take minutes (shell)."""

import asyncio
import contextlib
import json
import random
from collections.abc import Sequence
from time import monotonic

from pydantic import TypeAdapter

from canary.client.faults import Party
from canary.client.network import Network
from canary.client.path import PathMap
from canary.client.probe import HostTools, Probe
from canary.client.resolver import Resolver
from canary.client.trace import Trace
from canary.kinds.registry import AnyCheck
from fivenines.config import Config
from fivenines.config.services import Service, expand_services
from fivenines.kubernetes.annotations import check_settings
from fivenines.kubernetes.route import Route, Scheme
from fivenines_core.model.reasons import phrase_of

MAX_CONCURRENT_PROBES = 32
HOST, LOCATION = "fivenines", "discovery"
_CHECK: TypeAdapter[AnyCheck] = TypeAdapter(AnyCheck)


class Trial:
    """One round of probes. By the routes' keys, ``schemes`` has those that have worked, and ``problems`` the others."""

    def __init__(self, config: Config) -> None:
        self._config = config
        self.schemes: dict[tuple[str, ...], Scheme] = {}
        self.problems: dict[tuple[str, ...], str] = {}

    async def run(self, routes: Sequence[Route], seconds: float) -> None:
        """Try the routes, but begin none after so many seconds."""
        canary = self._config.canary
        network = Network(Party(HOST, LOCATION, "canary"), {}, PathMap(canary))
        # In a random order, hosts that hang cannot keep the others waiting for good.
        waiting = random.sample(routes, len(routes))
        self.problems = {route.key: "too many hosts hang for it to be tried" for route in routes}
        deadline = monotonic() + seconds

        async def work(tools: HostTools) -> None:
            while waiting and monotonic() < deadline:
                await self._try(waiting.pop(), tools)

        with (
            contextlib.closing(Resolver(canary.resolver, canary.domain_resolvers)) as resolver,
            contextlib.closing(HostTools(HOST, LOCATION, network, resolver)) as tools,
        ):
            await asyncio.gather(*(work(tools) for _ in range(MAX_CONCURRENT_PROBES)))

    async def _try(self, route: Route, tools: HostTools) -> None:
        problems = []
        for scheme in route.schemes_to_try:
            check = self._check_of(route, scheme)
            assert check.deadline_seconds is not None
            trace = await check.attempt(Probe(tools, 0, monotonic() + check.deadline_seconds, None))
            problem = _problem_in(trace, scheme)
            if problem is None:
                self.schemes[route.key] = scheme
                del self.problems[route.key]
                return
            problems.append(f"{problem} at {route.url(scheme)}")
        self.problems[route.key] = ", and ".join(problems)

    def _check_of(self, route: Route, scheme: Scheme) -> AnyCheck:
        """Return the check that the route would get, with the file's ``defaults``."""
        entry = route.entry_among(self._config.discovery_entries)
        assert entry is not None
        service = Service.model_validate_json(json.dumps({"checks": [check_settings(route, scheme, entry)]}))
        [check] = expand_services({"new": service}, self._config.defaults, set())["canary"]["checks"]
        return _CHECK.validate_json(json.dumps(check, default=str))


def _problem_in(trace: Trace, scheme: Scheme) -> str | None:
    if trace.verdict and trace.verdict.reason:
        return phrase_of(trace.verdict.reason, trace.status)
    # The controller sends such a redirect even if the backend is dead, so this check could never fail.
    if scheme == "http" and trace.headers.get("location", "").lower().startswith("https://"):
        return "a redirect to HTTPS"
    return None
