"""The pages behind a sign-in link and an acknowledgement link, and the browser's own session (shell).

Fetching a link changes nothing, because mail scanners and link previews do that. Only its button does.
"""

from aiohttp import web

from dashboards.console.engine_client import AlarmEngineClient, Unavailable
from dashboards.console.rendering import Renderer, View, error_view, root_of
from dashboards.console.visitors import Visitors
from fivenines_core.io.responses import RequestRejected, json_response
from fivenines_core.wire.people import LinkedPage, LinkRequest, SignIn


class LinkPages:
    """Handlers for ``/signin/``, ``/ack/`` and ``/api/session``."""

    def __init__(self, engine: AlarmEngineClient, renderer: Renderer, visitors: Visitors) -> None:
        self._engine = engine
        self._renderer = renderer
        self._visitors = visitors

    def add_routes(self, router: web.UrlDispatcher) -> None:
        """Register the routes."""
        for add in (router.add_get, router.add_post):
            add("/{kind:ack|signin}/{link:[^/]+}", self._follow)
        router.add_get("/api/session", self._show_session)
        router.add_post("/api/session/end", self._sign_out)
        # At this path, a browser that may not read is prompted for a token. Any other goes on to the home page.
        router.add_get("/token", _go_home)

    def page(self, request: web.Request, title: str, detail: str, status: int = 200, **values: object) -> web.Response:
        """Render a page that shows nothing else of the console, and needs no sign-in."""
        text = self._renderer.render_text(View("link.html", {"title": title, "detail": detail, **values}), request)
        return web.Response(text=text, status=status, content_type="text/html")

    def unavailable(self, request: web.Request, error: Unavailable) -> web.Response:
        """Render the page for an alarm engine that does not respond, or stands by."""
        detail = "The alarm engine does not respond here. Try again in a moment."
        link_to_active_console = error_view(error, request).values["link"]  # None unless this is the standby
        return self.page(request, "Not available", detail, 503, active=link_to_active_console)

    async def _follow(self, request: web.Request) -> web.Response:
        body = LinkRequest(link=request.match_info["link"], confirm=request.method == "POST")
        try:
            if body.confirm:
                self._visitors.check_origin(request)
            if request.match_info["kind"] == "ack":
                return await self._acknowledge(request, body)
            return await self._sign_in(request, body)
        except RequestRejected as refused:
            return self.page(request, "This link cannot be used", refused.detail, refused.status)
        except Unavailable as error:
            return self.unavailable(request, error)

    async def _acknowledge(self, request: web.Request, body: LinkRequest) -> web.Response:
        page = await self._engine.call("POST", "/v1/acknowledge", body, self._visitors.session_of(request), LinkedPage)
        if page.is_acknowledged:
            done = "Acknowledged" if body.confirm else "Already acknowledged"
            return self.page(request, page.title, page.lead, page=page, done=done)
        return self.page(request, page.title, page.lead, page=page, button="Acknowledge")

    async def _sign_in(self, request: web.Request, body: LinkRequest) -> web.Response:
        result = await self._engine.call("POST", "/v1/sign-in", body, "", SignIn)
        if not body.confirm:
            detail = f"This link signs this browser in as {result.user.name} ({result.user.role}). It works once."
            return self.page(request, "Sign in", detail, button="Sign in")
        response = await _go_home(request)
        self._visitors.set_session(request, response, result.session)
        return response

    async def _show_session(self, request: web.Request) -> web.Response:
        user = await self._visitors.user(request)
        has_session = self._visitors.session_of(request) and not self._visitors.proxy_user(request)
        return json_response({"user": user, "can_sign_out": bool(user and has_session)})

    async def _sign_out(self, request: web.Request) -> web.Response:
        self._visitors.check_origin(request)
        reply = await self._engine.send_action("DELETE", "/v1/session", None, self._visitors.session_of(request))
        if reply.status != 200:
            raise Unavailable("The session could not be ended")
        response = json_response({})
        self._visitors.set_session(request, response, "")
        return response


async def _go_home(request: web.Request) -> web.Response:
    return web.Response(status=303, headers={"Location": root_of(request)})
