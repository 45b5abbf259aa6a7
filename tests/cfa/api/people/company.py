"""Two teams with their alarm engine and console, on real sockets and virtual clocks."""

import asyncio
import contextlib
import html
import json
import math
import re
from functools import partial
from http.cookies import SimpleCookie
from typing import NamedTuple
from unittest.mock import patch

import aiohttp
from aiohttp import web

from cfa import process
from cfa.api.routes import build_access
from cfa.standby.follower import ReplicationClient
from cfa.standby.pair import PairMember
from cfa.state.database import EngineDatabase
from dashboards.config import ConsoleConfig
from dashboards.console import app as console
from fivenines_core.io.listener import listening
from tests.cfa.delivery.site import Site
from tests.cfa.detectors.checks.story import Story
from tests.cfa.mail_server import Mailbox, mail_server
from tests.cfa.shell_world import FakeCollector, eventually, running, serving
from tests.ports import free_port

DAY = 86_400
TOKENS = {name: f"{name}-0123456789abcdef0123456789" for name in ("operator", "read", "pair", "job")}
TOKEN = {"Authorization": f"Bearer {TOKENS['operator']}"}
COOKIE = "fivenines_session"
SERVICES = {
    "db": {"team": "ops"},
    "queue": {"team": "ops"},
    "api": {"team": "ops", "needs": ["db"]},
    "blog": {"team": "web"},
    "shop": {"team": "web", "needs": ["db"]},
    "backup": {"team": "ops", "url": None, "heartbeat": {"every": "24h", "grace": "1h", "token": TOKENS["job"]}},
}


class Reply(NamedTuple):
    """An HTTP response."""

    status: int
    text: str
    headers: dict

    def json(self):
        """Return the decoded body."""
        return json.loads(self.text)

    def has_status_and_text(self, status, words):
        """Return whether it has this status and these words."""
        return self.status == status and words in html.unescape(self.text).replace("\xa0", " ")

    @property
    def cookie(self):
        """The session's cookie that it sets."""
        return SimpleCookie(self.headers["Set-Cookie"])[COOKIE]


class _Leader(PairMember):
    active = True

    def lease_seconds_left(self):
        return math.inf


class Company(Site):
    """Ops and Web use Slack. Ops escalates to the managers' mail, and the webhook ``hook`` gets everything."""

    async def _open(self, services, settings):
        enter, receiver, self.mailbox = self.stack.enter_async_context, web.Application(), Mailbox()
        receiver.router.add_post("/{name}", self._receive)
        url, collector = await enter(serving(receiver)), await enter(serving(FakeCollector().application()))
        host, port = await enter(mail_server(self.mailbox, self.folder))
        files = {name: str(self.folder / name) for name in (*TOKENS, "ops", "web")}
        for name in files:
            (self.folder / name).write_text(TOKENS.get(name, f"{url}/{name}"))
        engine_port, console_port = free_port(), free_port()
        self.engine_url, self.console_url = f"http://127.0.0.1:{engine_port}", f"http://127.0.0.1:{console_port}"
        teams = {name: {"title": name.title(), "notify": {"slack": files[name]}} for name in ("ops", "web")}
        teams["ops"]["escalate"] = {"after": "10m", "to": "managers"}
        teams["managers"] = {
            "notify": {"mail": {"to": "cto@example.org", "server": f"{host}:{port}", "security": "plain"}}
        }
        read_file = files["read"] if settings.get("private") else None
        cfa = {"port": engine_port, "collector": collector, "console_url": self.console_url}
        cfa |= {"operator_token_file": files["operator"], "read_token_file": read_file}
        cfa["pair"] = {"name": "a", "peer": self.engine_url, "token_file": files["pair"]}
        self.story = Story(services, teams=teams, notify={"webhook": f"{url}/hook"}, cfa=cfa)
        self.config = self.story.config.cfa.model_copy(update={"data_dir": self.folder})
        self.stack.push_async_callback(self._engine_stack.aclose)
        await self._boot()
        if "login" in settings:
            settings["login"] = settings["login"] | {"token_file": files["operator"]}
        await self._serve(ConsoleConfig(port=console_port, cfa=self.engine_url, cfa_token_file=read_file, **settings))
        self._client = await enter(aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()))
        await self.run(2)

    async def _serve(self, settings):
        with patch.object(console, "listening", wraps=listening) as listen:
            await self.stack.enter_async_context(running(console.run(settings, ready := asyncio.Event())))
            await asyncio.wait_for(ready.wait(), 60)
        self.console_app = listen.call_args.args[0]

    async def _boot(self):
        with patch.object(process, "build", partial(self._build_leader, process.build)):
            await super()._boot()
        await self._engine_stack.enter_async_context(listening(self.alarm.app, "127.0.0.1", self.config.port))

    def _build_leader(self, build, config, database, ports):
        database.track_changes()
        database.become_primary(1)
        return build(config, database, ports, self._pair_member(_Leader, config, database))

    def _pair_member(self, kind, config, database):
        """A member closes its lease at the end of its ``run``, which these tests do not call."""
        member = kind(config, database, None, build_access(config))
        self._engine_stack.push_async_callback(member._lease.close)
        return member

    async def take_over(self):
        """Let a standby copy the database over HTTP, and go on with nothing but that copy."""
        self.folder /= "standby"
        self.folder.mkdir()
        with EngineDatabase(self.folder / "cfa.sqlite") as copy:
            copy.track_changes()
            follower = ReplicationClient(self.config.pair.model_copy(update={"name": "b"}), copy)
            async with running(follower.run()):
                await eventually(lambda: follower.lag_seconds is not None)
            await follower.close()
        await self.restart(is_killed=True)

    async def reload(self, **changes):
        """Restart the engine with other settings."""
        self.config = self.config.model_copy(update=changes)
        await self.restart()

    async def stand_by(self):
        """Serve the standby's application in place of the active engine's, and return it."""
        await self._engine_stack.aclose()
        self.database = self._engine_stack.enter_context(EngineDatabase(self.folder / "cfa.sqlite"))
        app = self._pair_member(PairMember, self.config, self.database)._build_standby_app()
        await self._engine_stack.enter_async_context(listening(app, "127.0.0.1", self.config.port))
        return app

    async def wait(self, seconds, *failing):
        """Let much time pass, with probes only at its end."""
        self.skip(seconds - 3)
        await self.run(3, *failing)

    async def _request(self, method, url, headers, body):
        async with self._client.request(method, url, headers=headers, json=body, allow_redirects=False) as response:
            return Reply(response.status, await response.text(errors="replace"), response.headers)

    async def console(self, method, path, headers=None, body=None):
        """Send a request to the console."""
        return await self._request(method, self.console_url + path, headers, body)

    async def engine(self, method, path, headers=TOKEN, body=None):
        """Send a request to the alarm engine."""
        return await self._request(method, self.engine_url + path, headers, body)

    async def invite(self, name, role=None):
        """Add a user, and return the path of the sign-in link."""
        reply = await self.engine("POST", "/v1/users", body={"name": name, "role": role})
        return reply.json()["url"].removeprefix(self.console_url)

    async def sign_in(self, name, role=None):
        """Add a user, and return a session."""
        return (await self.console("POST", await self.invite(name, role))).cookie.value

    async def name_of(self, session):
        """Return whom the console sees behind a session, or None."""
        user = (await self.console("GET", "/api/session", cookie(session))).json()["user"]
        return user and user["name"]

    async def page(self, *failing):
        """Let services fail until Ops gets a message, and return the path of its link."""
        before = len(self.got["ops"])
        for _ in range(60):
            await self.run(1, *failing)
            if len(self.got["ops"]) > before:
                return self.link("ops")
        raise AssertionError("Ops got no message")

    def link(self, team):
        """Return the path of the link in a team's latest message."""
        (link,) = links_in(self.got[team][-1])
        return link

    async def tap(self, link, headers=None):
        """Open a link, and press its button."""
        shown = await self.console("GET", link, headers)
        assert shown.has_status_and_text(200, ">Acknowledge</button>"), shown.text
        done = await self.console("POST", link, headers)
        assert done.has_status_and_text(200, "Acknowledged"), done.text

    def acknowledged(self):
        """Return who has acknowledged each alert that fires."""
        alerts = (each for own in self.alarm.engine.committer.planner.tracked.values() for each in own.alerts.values())
        return {
            each.service: each.acknowledged_by for each in alerts if each.phase == "firing" and each.acknowledged_at
        }

    async def actions(self):
        """Return the kind and the author of each action so far."""
        journal = await self.database.run(self.database.newest_actions, 0.0)
        return [(entry.action.kind, entry.action.by) for entry in reversed(journal)]


@contextlib.asynccontextmanager
async def company_in(folder, services=SERVICES, **console_settings):
    """Start a company."""
    company = Company(folder)
    async with company.stack:
        await company._open(services, console_settings)
        yield company
    assert not company.faults


def cookie(session):
    return {"Cookie": f"{COOKIE}={session}"}


def authorization(session):
    return {"Authorization": f"Session {session}"}


def secret_of(link):
    return link.rpartition("/")[2]


def links_in(message):
    """Return the paths of a message's acknowledgement links."""
    return list(dict.fromkeys(re.findall(r"/ack/[\w-]+\.\w+", str(message))))
