"""Who may use each route of the console, the alarm engine and its standby."""

import itertools
import re
from unittest.mock import AsyncMock

import pytest

from tests.cfa.api.people.company import TOKENS, authorization, company_in, cookie, secret_of

# Each row has who may, the methods and the paths. GET includes HEAD.
CONSOLE = """
everybody  GET       /healthz /api/health /ack/static/{name}
everybody  POST      /api/session/end
readers    GET       / /live /services/{name} /incidents /incidents/{id} /live/incidents/{id}
readers    GET       /incidents/{id}/parts.csv
readers    GET       /locations /maintenance /monitoring /scopes /reports /reports/{period} /reports/{period}/{name}
readers    GET       /reports/this-week /reports/last-week /services/{name}/part /services/{name}/parts
readers    GET       /api/status /api/incidents /api/pages /api/session /metrics /static/{name} /token
readers    GET       /publishing /publishing/addressees /publishing/update /publishing/notice /publishing/maintenance
readers    GET       /publishing/parts /excluding/{id}/choices /excluding/{id}/preview
readers    GET       /recording/choices /recording/preview /recording/{id}/preview
readers    GET       /customers /customers/report /customers/export /customers/downtime /outages /outages/{id}
holder     GET,POST  /ack/{link}
invited    GET,POST  /signin/{link}
job        GET,POST  /ping/{path}
operators  POST      /api/incidents/{id}/acknowledge /api/incidents/{id}/note /api/incidents/{id}/publish
operators  POST      /api/incidents/{id}/retract /api/incidents/{id}/resolve
operators  POST      /api/incidents/{id}/exclude /api/incidents/{id}/include /api/customers/send /api/customers/cancel
operators  POST      /api/recorded-times /api/recorded-times/{id}/undo
operators  POST      /api/silences /api/maintenance /api/notices
operators  POST      /api/silences/{id}/end /api/maintenance/{id}/end /api/notices/{id}/end
"""
STATUS_PAGE = """\
WHO        GET       PAGE PAGE/ PAGE/summary.json PAGE/feed.atom PAGE/logo PAGE/static/{name}
WHO        GET       PAGE/badges/{name}/state.svg PAGE/badges/{name}/availability.svg
"""
STATUS_PAGES = {"/status": "customers", "/status/for/{status_page}": "everybody", "/internal/status": "readers"}
CONSOLE += "".join(STATUS_PAGE.replace("PAGE", path).replace("WHO", who) for path, who in STATUS_PAGES.items())
ENGINE = """
everybody  GET       /healthz /ready
everybody  DELETE    /v1/session
readers    GET       /metrics /v1/status /v1/availability /v1/incidents /v1/incidents/{id} /v1/pages /v1/gate
readers    GET       /v1/openapi.json /v1/incidents/{id}/parts.csv
readers    GET       /v1/groups /v1/budgets /v1/deployments
readers    GET       /v1/locations /v1/by-location /v1/services /v1/services/{name} /v1/tables /v1/tables/{name}
readers    GET       /v1/silences /v1/maintenance /v1/notices /v1/actions /v1/fire-drills /v1/mitigations
readers    GET       /v1/history /v1/status-page /v1/reports /v1/reports/{period}/{file}
readers    GET       /v1/report /v1/report/scheduled/{id} /v1/report/incidents /v1/report/outages /v1/report/this-week
readers    GET       /v1/report/last-week
readers    GET       /v1/services/{name}/part /v1/services/{name}/parts
readers    GET       /v1/status-pages /v1/status-pages/for-update /v1/status-pages/for-notice
readers    GET       /v1/status-pages/for-maintenance
readers    GET       /v1/incidents/{id}/exclusions /v1/incidents/{id}/exclusions/preview /v1/outages /v1/outages/{id}
readers    GET       /v1/recorded-times /v1/recorded-times/preview /v1/recorded-times/{id}/preview
readers    GET       /v1/recorded-times/choices
readers    GET       /v1/customers /v1/customers/report /v1/customers/export
programs   POST      /v1/subscriptions/request /v1/subscriptions/confirm /v1/subscriptions/cancel
signed-in  GET       /v1/session
holder     POST      /v1/acknowledge
invited    POST      /v1/sign-in
job        POST      /v1/ping
peer       GET       /v1/changes
operators  POST      /v1/incidents/{id}/acknowledge /v1/incidents/{id}/note /v1/incidents/{id}/publish
operators  POST      /v1/incidents/{id}/retract /v1/incidents/{id}/resolve
operators  POST      /v1/incidents/{id}/exclude /v1/incidents/{id}/include /v1/customers/send /v1/customers/cancel
operators  POST      /v1/silences /v1/maintenance /v1/notices /v1/fire-drills /v1/recorded-times /v1/deployments
operators  DELETE    /v1/silences/{id} /v1/maintenance/{id} /v1/notices/{id} /v1/recorded-times/{id}
token      GET,POST  /v1/users
token      DELETE    /v1/users/{name}
token      GET       /v1/subscribers
token      POST      /v1/subscribers/remove
"""
STANDBY = """
everybody  GET       /healthz /ready
programs   GET       /metrics /v1/status /v1/incidents /v1/gate /v1/locations
peer       GET       /v1/changes
"""
VISITORS = ("nobody", "removed", "holder", "invited", "job", "peer", "viewer", "operator", "token")
"""``holder`` has an acknowledgement link, ``invited`` a sign-in link, and ``job``, ``peer`` and ``token`` a token."""
SIGNED_IN = {"viewer", "operator", "token"}
A_DAY = {"start": "2026-01-01", "end": "2026-01-02", "time_zone": "UTC"}
CONSOLES = {"open": {}, "private": {"private": True}, "published": {"private": True, "public_services": ["db"]}}


def members(group, console):
    everybody = set(VISITORS)
    return {
        "everybody": everybody,
        "customers": SIGNED_IN if console == "private" else everybody,
        "readers": everybody if console == "open" else SIGNED_IN,
        "programs": everybody if console == "open" else {"token"},
        "signed-in": SIGNED_IN,
        "operators": {"operator", "token"},
    }.get(group, {group})


def rows_of(table):
    rows = (line.split() for line in table.strip().splitlines())
    return {(each, path): group for group, methods, *paths in rows for path in paths for each in methods.split(",")}


def routes_of(app):
    """Yield each method and path. A parameter that is a choice of words gives a path for each."""
    yield from (("GET", "/healthz"), ("HEAD", "/healthz"))  # the listener answers it
    for route in app.router.routes():
        paths, pattern = [route.resource.canonical], route.resource.get_info().get("pattern")
        for name, words in re.findall(r"\(\?P<(\w+)>([\w|-]+)\)", pattern.pattern if pattern else ""):
            paths = [path.replace(f"{{{name}}}", word) for path in paths for word in words.split("|")]
        yield from itertools.product(("GET", "HEAD", "POST") if route.method == "*" else (route.method,), paths)


async def secrets_of(company):
    secrets = {"nobody": "nothing", "token": TOKENS["operator"], "job": TOKENS["job"], "peer": TOKENS["pair"]}
    secrets |= {"holder": secret_of(await company.page("db")), "invited": secret_of(await company.invite("invited"))}
    for name, role in (("viewer", "viewer"), ("operator", "operator"), ("removed", "operator")):
        secrets[name] = await company.sign_in(name, role)
    await company.engine("DELETE", "/v1/users/removed")
    return secrets


def body_of(path, name, secret):
    if path.endswith(("/silences", "/maintenance")):
        length = {"duration": "1h"} if path.startswith("/api/") else {"for_seconds": 60}
        return {"by": name, "scope": {"service": "blog"}, **length}
    return {
        "/v1/users": {"name": "new"},
        "/v1/sign-in": {"link": secret, "confirm": True},
        "/v1/acknowledge": {"link": secret, "confirm": True},
        "/v1/ping": {"token": secret, "ping": {"kind": "success"}},
        "/v1/fire-drills": {"by": name},
        "/api/incidents/{id}/exclude": {"by": name, "reason": "Their own fault"},
        "/api/recorded-times": {"by": name, "kind": "idle", "services": ["db"], "reason": "Holiday"} | A_DAY,
        "/api/customers/send": {"by": name, "period": "2026-01"},
        "/api/customers/cancel": {"by": name, "period": "2026-01"},
    }.get(path, {"by": name, "text": "Hello"})


async def gets_through(company, server, row, name, secret):
    """Return whether a visitor passes a route's guard, with the secret as a session or as a token."""
    (method, route), group = row
    values = {"id": company.incident_id("hook"), "link": secret, "path": secret, "period": "none", "file": "none"}
    path = route.format(name="link.css" if "static" in route else "db", status_page="acme", **values)
    path += f"?by={name}" if method == "DELETE" else ""
    ask, as_session = (company.console, cookie) if server == "console" else (company.engine, authorization)
    refusals = (404,) if group in ("holder", "invited", "job") else (401, 403)
    for headers in [{}] if name == "nobody" else [as_session(secret), {"Authorization": f"Bearer {secret}"}]:
        reply = await ask(method, path, headers, body_of(route, name, secret) if method == "POST" else None)
        assert reply.status not in (405, 429, 500), (method, route, name, reply.text)
        if reply.status not in refusals:
            return reply.status not in (401, 403)
    return False


@pytest.mark.slow
@pytest.mark.parametrize(
    ("server", "console"),
    [*itertools.product(("console", "engine", "standby"), ("open", "private")), ("console", "published")],
)
async def test_who_may_use_each_route(tmp_path, monkeypatch, server, console):
    monkeypatch.setattr("cfa.api.people.routes.MAX_FAILURES_PER_MINUTE", 100)
    empty_report = (b"", 0.0)  # a real one would take a second for each visitor
    monkeypatch.setattr("cfa.reports.routes.run_in_child", AsyncMock(return_value=empty_report))
    monkeypatch.setattr("cfa.excluding.computing.run_in_child", AsyncMock(return_value=b"[]"))
    rows = rows_of({"console": CONSOLE, "engine": ENGINE, "standby": STANDBY}[server])
    async with company_in(tmp_path, **CONSOLES[console]) as company:
        secrets = await secrets_of(company)
        app = {"console": company.console_app, "engine": company.alarm.app}.get(server)
        routes = set(routes_of(await company.stand_by() if app is None else app))
        assert {(method.replace("HEAD", "GET"), path) for method, path in routes} == rows.keys()
        rows = {(method, path): rows["GET", path] for method, path in sorted(routes) if method == "HEAD"} | rows
        signing_out = (("POST", "/api/session/end"), ("DELETE", "/v1/session"))
        found = {
            row[0]: {name for name in VISITORS if await gets_through(company, server, row, name, secrets[name])}
            for row in sorted(rows.items(), key=lambda row: row[0] in signing_out)
        }
        assert found == {route: members(group, console) for route, group in rows.items()}
        authors = {by for _, by in await company.actions()}
        assert authors == (set() if server == "standby" else {"Ops (Slack)", "operator", "token"})
