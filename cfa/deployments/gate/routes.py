"""Serve ``GET /v1/gate``, which tells a deployment pipeline whether a new version is safe to promote (shell).

This module parses the query and collects the counts; :mod:`cfa.deployments.gate.decision` decides. See
``docs/reference/gate.md``.
"""

from dataclasses import asdict, fields, replace
from typing import Any

import msgspec
from aiohttp import web

from cfa.config.policy import BLIND_SECONDS
from cfa.deployments.gate.decision import STALE_SECONDS, GateInputs, GateQuery, decide
from cfa.engine.engine import Engine
from cfa.statistics.versions import CANARIES
from fivenines_core.io.responses import json_response
from fivenines_core.model.similar_names import similar_names
from fivenines_core.wire.versions import version_text

PARAMETERS = [field.name for field in fields(GateQuery)]


class GateApi:
    """Handler of the deployment gate. ``store`` is the name of the catch-all service for the database's tables."""

    def __init__(self, engine: Engine, store: str) -> None:
        self._engine, self._store_name = engine, store

    async def get(self, request: web.Request) -> web.Response:
        """Serve the request. Unknown parameters are rejected: a typo could promote a version that should be held."""
        if unknown := sorted(set(request.query) - set(PARAMETERS)):
            raise web.HTTPBadRequest(text=f"no parameter {unknown[0]!r}; there are {', '.join(PARAMETERS)}")
        return json_response(self.evaluate(dict(request.query)))

    def evaluate(self, query: dict[str, Any]) -> dict[str, Any]:
        """Return the gate's decision for a query, with its evidence."""
        if "version" in query and not query["version"].strip():
            raise web.HTTPBadRequest(text="version is empty; name one, or leave it out")
        try:
            gate_query = msgspec.convert(query, GateQuery, strict=False)
        except msgspec.ValidationError as error:
            raise web.HTTPBadRequest(text=str(error)) from error
        gate_query = replace(
            gate_query, service=self._resolve_service(gate_query.service), version=version_text(gate_query.version)
        )
        config, evaluator = self._engine.config, self._engine.evaluator
        # The evaluator keeps the counts of the catch-all service under None.
        service = None if gate_query.service == self._store_name else gate_query.service
        at = max(self._engine.now(), evaluator.at)
        inputs = GateInputs(
            at=at,
            sources=evaluator.versions.counts(service, at),
            allowed=evaluator.statistics.objective.allowed(service),
            slow=config.objectives.slow.get(gate_query.service),
            # ``config.services`` holds the probe intervals. A service that is rarely probed gets three of them.
            stale_seconds=max(STALE_SECONDS, 3 * config.services.get(gate_query.service, 0)),
            blind=self._blind_reason(service, gate_query.version, at),
        )
        return asdict(decide(gate_query, inputs))

    def _resolve_service(self, name: str) -> str:
        """Validate a service name. An empty name selects the only service, or the catch-all one if there are several.

        Any name is accepted while the engine knows no service yet.
        """
        engine = self._engine
        known = {
            *engine.config.services,
            *(service or self._store_name for service in engine.evaluator.versions.services),
        }
        wanted = name.strip() or (min(known) if len(known) == 1 else self._store_name)
        if wanted in known or not known:
            return wanted
        suggestions = ", ".join(similar_names(wanted, known) or sorted(known)[:5])
        if name:
            raise web.HTTPNotFound(text=f"no service {name!r}; try {suggestions}")
        raise web.HTTPBadRequest(text=f"there are several services; name one with --service, such as {suggestions}")

    def _blind_reason(self, service: str | None, version: str, at: float) -> str | None:
        """Return the reason why monitoring cannot currently vouch for this service and version, or None."""
        evaluator = self._engine.evaluator
        if not self._engine.is_receiving:
            return "monitoring is blind: the alarm engine gets nothing from the collector"
        # An observer is one host's view of one version: a canary that probes it, or a server that runs it.
        observers = evaluator.versions.services.get(service, {})
        canaries = {observer.host for observer in observers if observer.source == CANARIES}
        settings = evaluator.config.inventory.services.get(service or "")
        # A canary that fails its self-check is distrusted only for its probes of tables, and not for checks.
        trusted = canaries if settings and settings.checks else canaries - evaluator.observers.untrusted.keys()
        if canaries and all(at - evaluator.observers.last_seen_at.get(host, 0.0) > BLIND_SECONDS for host in trusted):
            return "monitoring is blind: every canary of this service is silent or untrusted"
        # A server that has crashed reports no failures, so every host that ran the version must still be readable.
        running = {observer.host for observer in observers if not version or observer.version == version}
        unreadable = [
            host
            for target in evaluator.servers.targets.values()
            for host, is_read in target.is_read_by_host.items()
            if host in running and not is_read
        ]
        return f"the metrics of {min(unreadable)} cannot be read: it may have crashed" if unreadable else None
