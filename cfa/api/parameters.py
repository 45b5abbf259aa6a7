"""Parse and validate the API's query parameters (shell).

An invalid value raises a 400 that names the valid ones. An empty value, as HTML forms send it, counts as absent.
"""

import re
from collections.abc import Collection

from aiohttp import web

from fivenines_core.io.responses import RequestRejected
from fivenines_core.model.inventory import Inventory

MAX_LIMIT = 1_000


def parse_choice(request: web.Request, name: str, allowed: Collection[str]) -> str | None:
    """Return the parameter's value, which must be one of ``allowed``, or None if it is absent."""
    value = request.query.get(name) or None
    if value is not None and value not in allowed:
        raise web.HTTPBadRequest(text=f"{name} must be one of {', '.join(allowed)}")
    return value


def team_services(inventory: Inventory, team: str, status: int) -> list[str]:
    """Return the services of a team, or reject the request with ``status`` if there is no such team."""
    if team not in inventory.teams:
        known = ", ".join(inventory.teams) or "none; add them under teams in the configuration"
        raise RequestRejected(status, "bad_value", f"no team is called {team!r}; there are: {known}")
    return inventory.services_of(team)


def parse_time(request: web.Request, name: str) -> float | None:
    """Return the parameter's value in seconds since 1970, or None if it is absent."""
    text = request.query.get(name)
    if text and not re.fullmatch(r"[0-9]{1,11}(\.[0-9]*)?", text):
        raise web.HTTPBadRequest(text=f"{name} must be a number of seconds since 1970")
    return float(text) if text else None


def parse_page(request: web.Request) -> slice:
    """Return the slice that the ``offset`` and ``limit`` parameters select."""
    offset = _parse_count(request, "offset", 0, 10**9)
    return slice(offset, offset + _parse_count(request, "limit", 50, MAX_LIMIT))


def _parse_count(request: web.Request, name: str, default: int, maximum: int) -> int:
    text = request.query.get(name) or str(default)
    if not (text.isdecimal() and len(text) < 20 and int(text) <= maximum):
        raise web.HTTPBadRequest(text=f"{name} must be a whole number from 0 to {maximum}")
    return int(text)
