"""Connection settings and login for a NATS server, shared by canaries and collectors (shell)."""

import asyncio
import random
from importlib.util import find_spec
from typing import Annotated, Any, Self

from pydantic import Field, model_validator
lazy import nats
lazy from nats.aio.client import Client

from fivenines_core.io.client_tls import client_tls
from fivenines_core.io.secret_file import read_token
from fivenines_core.model.input_kinds import ListOf
from fivenines_core.model.setting_rules import require_both_or_neither
from fivenines_core.model.settings import CaFile, CertificateFile, Frozen, KeyFile, SecretFile, TokenFile


class NatsAccess(Frozen):
    """Addresses and credentials for connecting to NATS. Requires the ``nats`` extra."""

    servers: Annotated[tuple[str, ...], ListOf.WORDS] = Field(
        min_length=1, description="One or more servers of a NATS cluster, as nats://host:4222 or tls://host:4222."
    )
    token_file: TokenFile | None = Field(None, description="The file with the NATS server's authorization token.")
    credentials_file: SecretFile | None = Field(
        None, description="A NATS user's .creds file, as written by the nsc tool. Requires the Python package nkeys."
    )
    nkey_file: SecretFile | None = Field(
        None, description="The file with the seed of a NATS user's NKey. Requires the Python package nkeys."
    )
    ca_file: CaFile | None = Field(
        None, description="The CA file that verifies the NATS server's certificate. Defaults to the system's CAs."
    )
    certificate_file: CertificateFile | None = Field(
        None, description="The client certificate, if the NATS server requires one."
    )
    key_file: KeyFile | None = Field(None, description="The private key of the client certificate.")

    @model_validator(mode="after")
    def _check_credentials(self) -> Self:
        if sum(file is not None for file in (self.token_file, self.credentials_file, self.nkey_file)) > 1:
            raise ValueError("one of token_file, credentials_file and nkey_file")
        require_both_or_neither(self, "certificate_file", "key_file")
        return self


def require_packages(access: NatsAccess, setting: str) -> None:
    """Raise ``ValueError`` if a package that ``setting`` needs is not installed."""
    if find_spec("nats") is None:
        raise ValueError(f"{setting} needs nats-py: python -m pip install 'nats-py>=2.13'")
    if (access.credentials_file or access.nkey_file) and find_spec("nkeys") is None:
        raise ValueError(f"{setting}: credentials and NKeys need nkeys: python -m pip install 'nats-py[nkeys]'")


async def connect(access: NatsAccess, **options: Any) -> Client:
    """Connect to the first server that accepts the login, trying them in random order.

    The credential files are read for each attempt. Automatic reconnection is off, because it would reuse their old
    contents. Raises ``ConnectionError`` with the last server's error.
    """
    last_error = None
    for server in random.sample(access.servers, len(access.servers)):
        try:
            credentials = await asyncio.to_thread(_credentials, access)
            return await nats.connect(server, **credentials, allow_reconnect=False, **options)
        except Exception as error:  # noqa: BLE001 -- a half-written file makes nkeys raise its own errors
            last_error = error
    raise ConnectionError(
        f"no NATS server at {', '.join(access.servers)} accepts the connection: {last_error!r}"
    ) from last_error


def _credentials(access: NatsAccess) -> dict[str, Any]:
    """Return the authentication and TLS arguments for ``nats.connect``."""
    files = (access.ca_file, access.certificate_file, access.key_file)
    return {
        "token": None if access.token_file is None else read_token(access.token_file),
        "user_credentials": None if access.credentials_file is None else str(access.credentials_file),
        "nkeys_seed": None if access.nkey_file is None else str(access.nkey_file),
        "tls": client_tls(*files) if any(files) else None,
    }
