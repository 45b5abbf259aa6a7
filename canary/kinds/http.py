"""The ``http`` check: one HTTP request (shell)."""

import re
from typing import Annotated, Any, Literal
from urllib.parse import urlsplit

from pydantic import Field

from canary.client.probe import HostTools, Probe
from canary.client.trace import Trace
from canary.config.checks import AddressedCheck, HeaderName
from canary.kinds.kind import MAX_NAME_CHARS, Kind
from canary.web.exchange import Requester, prepare_request
from canary.web.request import HttpRequest
from canary.web.shorthand import METHODS, expand_request
from fivenines_core.model.masking import path_fingerprint, without_secrets
from fivenines_core.model.settings import Inherited


class HttpCheck(HttpRequest, AddressedCheck, Kind):
    """A check that sends one HTTP request."""

    schemes, keys, example = ("http", "https"), METHODS, "https://HOST/PATH"

    kind: Literal["http"]
    pooled: bool = Field(False, description="If true, the connection is reused between probes.")
    version_header: Annotated[HeaderName | None, Inherited.IF_EMPTY] = Field(
        None, description="The response header that holds the service's software version."
    )

    @property
    def url_path(self) -> str:
        """The path of the URL."""
        return urlsplit(self.url).path or "/"

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Expand the method's key, ``status``, ``json`` and ``expect``."""
        return expand_request(written)

    def default_name(self, service: str) -> str:
        """Return a name such as ``shop-orders`` for the path ``/orders``.

        Secret tokens in the path are left out. The name then ends in a digest of the path, so that two checks that
        differ only in their tokens get different names.
        """
        path = urlsplit(self.url).path
        if digest := path_fingerprint(path):
            path = without_secrets(path, anywhere=True)
        suffix = re.sub(r"[^A-Za-z0-9._-]+", "-", path).strip("-._")
        name = f"{service}-{suffix}" if suffix else service
        return f"{name[: MAX_NAME_CHARS - len(digest) - 1]}-{digest}" if digest else name[:MAX_NAME_CHARS]

    @property
    def target(self) -> str:
        """The URL without secrets."""
        return without_secrets(self.url)

    @property
    def connection(self) -> Literal["fresh", "pooled"]:
        """The connection type that the ``pooled`` setting selects."""
        return "pooled" if self.pooled else "fresh"

    def prepare(self) -> None:
        """Load the files of the login and of TLS."""
        prepare_request(self)

    async def refresh(self, tools: HostTools, seconds: float) -> None:
        """Resolve a pooled check's name again, so that a service that moves is not probed at its old address."""
        await self._requester(tools).refresh(seconds)

    async def attempt(self, probe: Probe) -> Trace:
        """Send the request and evaluate the response."""
        return await self._requester(probe.tools).attempt(probe)

    def _requester(self, tools: HostTools) -> Requester:
        return tools.resource(
            id(self),  # unique, because the requester keeps this check alive
            lambda: Requester(tools, self.name, self, home_url=self.url, addresses=self.addresses, pooled=self.pooled),
        )
