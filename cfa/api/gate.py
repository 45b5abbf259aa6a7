"""``GET /v1/gate``: the deployment gate over HTTP, as ``docs/reference/gate.md`` says (shell)."""

from dataclasses import asdict, fields, replace
from difflib import get_close_matches
from typing import Any

import msgspec
from aiohttp import web

from cfa.config.policy import BLIND_SECONDS
from cfa.deployments.gate.decision import STALE_SECONDS, Question, Situation, decide
from cfa.deployments.gate.history import CANARIES
from cfa.engine.engine import Engine
from fivenines_core.io.responses import json_answer
from fivenines_core.wire.versions import version_text

PARAMETERS = [field.name for field in fields(Question)]


class GateApi:
    """``store``: the name of the service that the store's tables make."""

    def __init__(self, engine: Engine, store: str) -> None:
        self._engine, self._store = engine, store

    async def get(self, request: web.Request) -> web.Response:
        """A misspelt parameter is refused: its default might promote what the pipeline wanted held."""
        if unknown := sorted(set(request.query) - set(PARAMETERS)):
            raise web.HTTPBadRequest(text=f"no parameter {unknown[0]!r}; there are {', '.join(PARAMETERS)}")
        return json_answer(self.answer(dict(request.query)))

    def answer(self, query: dict[str, Any]) -> dict[str, Any]:
        """The decision with its evidence."""
        if "version" in query and not query["version"].strip():
            raise web.HTTPBadRequest(text="version is empty; name one, or leave it out")
        try:
            question = msgspec.convert(query, Question, strict=False)
        except msgspec.ValidationError as error:
            raise web.HTTPBadRequest(text=str(error)) from error
        question = replace(question, service=self._service(question.service), version=version_text(question.version))
        config, judge = self._engine.config, self._engine.judge
        service, at = None if question.service == self._store else question.service, max(self._engine.now(), judge.at)
        situation = Situation(
            at=at,
            sources=judge.versions.counts(service, at),
            allowed=judge.intake.objective.allowed(service),
            slow=config.objectives.slow.get(question.service),
            stale_seconds=max(STALE_SECONDS, 3 * config.services.get(question.service, 0)),
            blind=self._blind(service, question.version, at),
        )
        return asdict(decide(question, situation))

    def _service(self, name: str) -> str:
        """Without a name: the only service, or else the store. An engine that has heard nothing yet refuses none."""
        engine = self._engine
        known = {*engine.config.services, *(one or self._store for one in engine.judge.versions.services)}
        wanted = name.strip() or (min(known) if len(known) == 1 else self._store)
        if wanted in known or not known:
            return wanted
        near = ", ".join(get_close_matches(wanted, known) or sorted(known)[:5])
        if name:
            raise web.HTTPNotFound(text=f"no service {name!r}; try {near}")
        raise web.HTTPBadRequest(text=f"there are several services; name one with --service, such as {near}")

    def _blind(self, service: str | None, version: str, at: float) -> str | None:
        judge = self._engine.judge
        if not self._engine.is_fed:
            return "monitoring is blind: the alarm engine gets nothing from the collector"
        witnesses = judge.versions.services.get(service, {})
        canaries = {one.host for one in witnesses if one.source == CANARIES}
        believed = canaries - judge.witnesses.recused.keys()
        if canaries and all(at - judge.witnesses.heard_at.get(host, 0.0) > BLIND_SECONDS for host in believed):
            return "monitoring is blind: every canary of this service is silent or recused"
        running = {one.host for one in witnesses if not version or one.version == version}
        down = sorted(name for name, target in judge.servers.targets.items() if name in running and not target.up)
        return f"the metrics of {down[0]} cannot be read: it may have crashed" if down else None
