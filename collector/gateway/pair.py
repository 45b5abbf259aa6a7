"""Keep the registries of a pair's two gateways equal, share their grants, and learn the other one's address and pin (shell).

Each gateway posts its state to the other and gets that one's state back. Neither knows the other's certificate at
first, so TLS cannot authenticate them. Instead both messages are encrypted and authenticated (AES-GCM) with a key
derived from the collectors' write token, which itself is never sent. A response is bound to its request. A replayed
request is harmless, because merging an old registry changes nothing, and only a response's address is used. A
second derived value is sent as the bearer token, only so that a stranger's body is never read.

The *registry* lists the joined locations. The *grants* say which checks and endpoints each location may report on. A
*pin* is the digest of a gateway's certificate, by which canaries recognise it.
"""

import asyncio
import hmac
import logging
import os
import time
from collections.abc import Callable
from pathlib import Path

import aiohttp
import msgspec
from aiohttp import web
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from collector.gateway.boards import AssignmentBoard
from collector.gateway.folder import CachedRegistry, GatewayFolder
from collector.gateway.grants import Grant
from collector.gateway.quiet_log import QuietLog
from collector.gateway.registry import Registry
from collector.ingest.body import BodyReader
from fivenines_core.io.http_client import read_within
from fivenines_core.io.responses import RequestRejected
from fivenines_core.io.secret_file import read_token
from fivenines_core.wire.assignment import GatewayAddress

logger = logging.getLogger("gateway")

PAIR_PATH = "/v1/pair"
EXCHANGE_SECONDS = 2.0
TIMEOUT_SECONDS = 5.0
MESSAGE_BYTES_MAX = 4 * 1024 * 1024
_NONCE_BYTES = 12
_REQUEST = b"request"
_KEYS_DIFFER = "the two gateways have different tokens in collector.token_file; give both machines the same"


class _State(msgspec.Struct, frozen=True):
    """A gateway's registry, the id of its process run, its ``gateway.url`` and its certificate's pin.

    If a request names a ``location``, both messages have the ``grants`` of that one.
    """

    registry: Registry
    run: str
    url: str | None
    pin: str
    location: str | None = None
    grants: tuple[Grant, ...] = ()


class Pair:
    """This gateway's side of the exchange. ``identity`` returns its own ``gateway.url`` and pin."""

    def __init__(
        self,
        peer_url: str,
        token_file: Path,
        folder: GatewayFolder,
        board: AssignmentBoard,
        session: aiohttp.ClientSession,
        *,
        identity: Callable[[], tuple[str | None, str]],
    ) -> None:
        self._peer_url, self._token_file, self._folder, self._identity = peer_url, token_file, folder, identity
        self._board, self._session = board, session
        self._registry = CachedRegistry(folder)
        self._bodies = BodyReader(MESSAGE_BYTES_MAX, 8 * MESSAGE_BYTES_MAX)
        self._log, self._run = QuietLog(), os.urandom(8).hex()
        self.peer = folder.read_peer()
        self.in_step = False
        """True if the last exchange succeeded, so that this gateway knows every token that the other one does."""

    async def run(self) -> None:
        """Exchange states regularly and after each change of the registry or an assignment, until cancelled."""
        shared_digests: dict[str, str] = {}
        while True:
            await self.exchange()
            # Each location's grants are shared once after its assignment has changed. A canary that fails over still
            # runs the checks that it got here, so the other gateway must accept their results.
            for location, workload in self._board.workloads.items():
                digest = workload.assignment.digest
                if self.in_step and shared_digests.get(location) != digest and await self.exchange(location):
                    shared_digests[location] = digest
            await self._board.changed.wait(EXCHANGE_SECONDS)

    async def exchange(self, location: str | None = None) -> bool:
        """Exchange states once, with the grants of ``location``. Return False, and log why, if that fails."""
        try:
            async with asyncio.timeout(TIMEOUT_SECONDS):
                await self._exchange(location)
        except (aiohttp.ClientError, OSError, ValueError) as error:
            self.in_step = False
            problem = str(error) or "no response in time"
            self._log.warning("peer", f"cannot share locations with the gateway {self._peer_url}: {problem}")
        return self.in_step

    async def _exchange(self, location: str | None) -> None:
        message = self._seal(_REQUEST, location)
        url, headers = self._peer_url + PAIR_PATH, {"Authorization": self._bearer()}
        async with self._session.post(url, data=message, headers=headers, ssl=False, allow_redirects=False) as response:
            if response.status != 200:
                causes = {401: _KEYS_DIFFER, 404: "set gateway.peer on that machine too"}
                raise ValueError(causes.get(response.status, f"status {response.status}"))
            sealed = await read_within(response, MESSAGE_BYTES_MAX)
            if sealed is None:
                raise ValueError("its response is too long")
        state = self._open(sealed, message[:_NONCE_BYTES])
        if state.run == self._run:
            raise ValueError("that is this gateway itself; set gateway.peer to the other machine")
        await self._merge(state)
        own_url, _ = self._identity()
        if state.url is not None and state.url == own_url:
            raise ValueError("both have the same gateway.url; canaries must be able to dial each machine separately")
        if (peer := GatewayAddress(state.url or self._peer_url, state.pin)) != self.peer:
            await asyncio.to_thread(self._folder.write_peer, peer)
            self.peer = peer
        if not self.in_step:
            logger.info("sharing locations with the gateway %s", self._peer_url)
        self.in_step = True

    async def handle(self, request: web.Request) -> web.Response:
        """Merge the other gateway's registry, and respond with this one's state."""
        presented = request.headers.get("Authorization", "").encode(errors="replace")
        refusal = RequestRejected(401, "unauthorized", "only the other gateway of the pair may use this route")
        if not hmac.compare_digest(presented, self._bearer().encode()):
            raise refusal
        message = await self._bodies.read(request, TIMEOUT_SECONDS)
        try:
            state = self._open(message, _REQUEST)
        except ValueError as error:
            raise refusal from error
        try:
            await self._merge(state)
        except OSError as error:
            self._log.warning("merge", f"cannot save the other gateway's locations: {error}")
            raise RequestRejected(503, "storage_unavailable", "the locations cannot be saved") from error
        return web.Response(body=self._seal(message[:_NONCE_BYTES], state.location))

    async def _merge(self, other: _State) -> None:
        if other.grants:
            self._board.honour(other.grants)
        if self._registry().merged(other.registry) != self._registry():
            await asyncio.to_thread(self._folder.update_registry, lambda registry: registry.merged(other.registry))

    def _derive(self, purpose: bytes) -> bytes:
        return hmac.digest(read_token(self._token_file).encode(), b"fivenines gateway pair " + purpose, "sha256")

    def _bearer(self) -> str:
        return f"Bearer {self._derive(b'bearer').hex()}"

    def _cipher(self) -> AESGCM:
        return AESGCM(self._derive(b"key"))

    def _seal(self, context: bytes, location: str | None) -> bytes:
        """Return this gateway's state, encrypted, behind a new nonce.

        The message can be opened only with the same ``context``. That is ``_REQUEST`` for a request, and the request's
        nonce for its response, which binds the two together.
        """
        grants = tuple(self._board.grants.of(location, time.time())) if location else ()
        nonce = os.urandom(_NONCE_BYTES)
        registry = self._registry()
        url, pin = self._identity()
        state = _State(registry=registry, run=self._run, url=url, pin=pin, location=location, grants=grants)
        return nonce + self._cipher().encrypt(nonce, msgspec.json.encode(state), context)

    def _open(self, message: bytes, context: bytes) -> _State:
        try:
            plain = self._cipher().decrypt(message[:_NONCE_BYTES], message[_NONCE_BYTES:], context)
        except InvalidTag:
            raise ValueError(_KEYS_DIFFER) from None
        return msgspec.json.decode(plain, type=_State)
