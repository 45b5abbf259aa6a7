"""The ``postgres`` check: log in to PostgreSQL, run a query, or write a row and read it back (shell)."""

import re
from time import monotonic
from typing import Any, Literal, Self
from urllib.parse import unquote

from pydantic import Field, field_validator, model_validator

from canary.client.dialer import prepare_connection
from canary.client.probe import Probe
from canary.client.tls import ssl_context
from canary.client.trace import AttemptFailed
from canary.config.connection import ConnectionSettings
from canary.kinds.database import DatabaseCheck
from canary.kinds.server import require_driver
from fivenines_core.model.host_names import NO_UNIX_SOCKETS
from fivenines_core.model.input_kinds import Line
from fivenines_core.model.settings import Public
lazy from canary.protocols.postgres_client import Login, Route, open_session  # needs an extra

_URL_PARAMETERS = {
    "user": "username",
    "password": "password",
    "dbname": "database",
    "sslmode": "sslmode",
    "sslrootcert": "ca_file",
    "sslcert": "certificate_file",
    "sslkey": "key_file",
    "channel_binding": "channel_binding",
}
_IGNORED_PARAMETERS = ("application_name", "connect_timeout")
_SOCKET_URL = re.compile(r"(?i)[?&]host=(/|%2F)|^\w+://([^/@]*@)?(:\d+)?(/[^?@]*)?$")
"""For libpq, a path in the parameter ``host`` means a Unix socket, and so does a URL without any host."""


class PostgresCheck(DatabaseCheck):
    """A check of PostgreSQL, or of a server that speaks its protocol. It needs the library asyncpg."""

    schemes, example = ("postgres", "postgresql"), "postgres://USER@HOST/DATABASE"

    kind: Literal["postgres"]
    port: int = Field(5432, ge=1, le=65535)
    database: Line | None = Field(None, max_length=63, description="The database. Defaults to the user's name.")
    sslmode: Literal["disable", "prefer", "require", "verify-ca", "verify-full"] = Field(
        "prefer", description="Whether TLS is used and the certificate verified, as in libpq."
    )
    query: str | None = Field(
        None,
        min_length=1,
        max_length=8192,
        description="One SQL statement, run in a read-only transaction. Its result is the first column of its first "
        "row. Without query and write, the check runs SELECT 1.",
    )
    table: Public = Field("fivenines_canary", description="The table for write. It is created if it is missing.")

    @field_validator("table")
    @classmethod
    def _check_table(cls, table: str) -> str:
        if not all(part.isascii() and part.isidentifier() for part in table.split(".", 1)):
            raise ValueError("write TABLE or SCHEMA.TABLE, in letters, digits and '_'")
        return table

    @model_validator(mode="after")
    def _require_query(self) -> Self:
        if self.has_expectation and self.query is None:
            raise ValueError("expect is compared with the result of query; add a query")
        return self

    @property
    def request_summary(self) -> str:
        """The protocol, host, port and database."""
        return f"PostgreSQL {self.target}"

    @property
    def target(self) -> str:
        """The host, port and database."""
        return f"{super().target}/{self.database}" if self.database else super().target

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take the settings from a connection URI as libpq has it."""
        if _SOCKET_URL.search(str(written["url"])):
            raise ValueError(NO_UNIX_SOCKETS)
        url = cls.split_url(written.pop("url"))
        if "," in url.netloc.rpartition("@")[2]:
            raise ValueError("a check has one host; write one check for each")
        settings = cls.url_settings(url) | ({"database": unquote(url.path[1:])} if url.path[1:] else {})
        for name, _, value in (parameter.partition("=") for parameter in url.query.split("&") if parameter):
            if name in _URL_PARAMETERS:
                settings[_URL_PARAMETERS[name]] = unquote(value)
            elif name not in _IGNORED_PARAMETERS:
                raise ValueError(f"the URL may have only these parameters: {', '.join(_URL_PARAMETERS)}")
        if settings.pop("channel_binding", "prefer") not in ("disable", "prefer"):
            # asyncpg has no channel binding, so a verified certificate must identify the server instead.
            settings["sslmode"] = "verify-full"
        settings |= written
        if "ca_file" in settings:  # whoever names a CA expects it to be used; libpq does so for require too
            mode = settings.setdefault("sslmode", "verify-full")
            settings["sslmode"] = "verify-ca" if mode == "require" else mode
        # As in libpq, "system" is not a file but stands for the system's CAs.
        return settings | ({"ca_file": None} if settings.get("ca_file") == "system" else {})

    @property
    def _tls_settings(self) -> ConnectionSettings:
        return self.model_copy(update={"verify": self.verify and self.sslmode.startswith("verify")})

    def prepare(self) -> None:
        """Import the driver, and load the files for the login, TLS and the proxy."""
        require_driver("canary.protocols.postgres_client", "asyncpg")
        self.current_password()
        # The second argument lists the ALPN protocols, or is None without TLS.
        prepare_connection(self._tls_settings, None if self.sslmode == "disable" else ())
        if self.sslmode == "verify-ca":
            ssl_context(self._tls_settings, check_name=False)  # cached now, as loading CAs would block a probe

    async def run(self, probe: Probe) -> None:
        """Log in, run the query, and write."""
        login = Login(self.username or "postgres", self.current_password(), self.database)
        async with open_session(Route(probe, self, self._tls_settings, self.sslmode), login) as session:
            if self.query:
                result = await session.read(self.query, probe.deadline - monotonic())
                await self.verify_result(result, probe)
            elif not self.write:
                await session.ping()
            if self.write and not await session.write_and_read(self.table, self.new_value(probe)):
                raise AttemptFailed("write_not_read_back", f"the new row is not in {self.table}")
