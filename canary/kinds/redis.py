"""The ``redis`` check: log in to Redis or Valkey, send a command, or write a key and read it back (shell)."""

import shlex
from typing import Annotated, Any, Literal, Self
from urllib.parse import parse_qsl

from pydantic import BeforeValidator, Field, model_validator

from canary.client.dialer import prepare_connection
from canary.client.probe import Probe
from canary.client.trace import AttemptFailed
from canary.kinds.database import DatabaseCheck
from canary.kinds.server import require_driver
from fivenines_core.model.input_kinds import Line
from fivenines_core.model.settings import Holds
lazy from canary.protocols.redis_client import open_session  # needs an extra

_READING_COMMANDS = frozenset(
    "DBSIZE ECHO EXISTS GET HEXISTS HGET HGETALL HLEN INFO LASTSAVE LINDEX LLEN LRANGE MGET PING PTTL ROLE SCARD "  # noqa: SIM905
    "SISMEMBER STRLEN TIME TTL TYPE XINFO XLEN XPENDING ZCARD ZCOUNT ZRANGE ZSCORE".split()
)
"""Any other command is assumed to write, and so is retried sparingly."""
_VERIFIES = {"none": False, "optional": True, "required": True}
"""The ``verify`` setting for each value of the URL's ``ssl_cert_reqs``."""


def _split_command(value: object) -> object:
    return shlex.split(value) if isinstance(value, str) else value


class RedisCheck(DatabaseCheck):
    """A check of Redis, or of a server that speaks its protocol. It needs the library redis."""

    schemes, example = ("redis", "rediss"), "redis://HOST"

    kind: Literal["redis"]
    port: int = Field(6379, ge=1, le=65535)
    tls: bool = Field(False, description="If true, the connection uses TLS, as with rediss://.")
    db: int = Field(0, ge=0, description="The number of the database.")
    command: Annotated[
        tuple[str, ...], BeforeValidator(_split_command, json_schema_input_type=str | list[str]), Holds.COMMAND
    ] = Field(
        (),
        repr=False,
        description="The command, as a line or a list. Without command and write, the check sends PING.",
    )
    key_prefix: Line = Field("fivenines:", description="The start of the keys that write uses.")

    @model_validator(mode="after")
    def _check_command(self) -> Self:
        if self.has_expectation and self.write and not self.command:
            raise ValueError("expect is compared with the reply to command; add a command")
        if self.command and self.command[0].upper() in ("AUTH", "HELLO"):
            raise ValueError("to log in, use username and password or password_file")
        return self

    @property
    def may_write(self) -> bool:
        """True with ``write``, or with a command that is not known to only read."""
        return self.write or bool(self.command and self.command[0].upper() not in _READING_COMMANDS)

    @property
    def request_summary(self) -> str:
        """The protocol, host and port."""
        return f"Redis {self.target}"

    @classmethod
    def expand(cls, written: dict[str, Any]) -> dict[str, Any]:
        """Take the host, login, database and TLS from the URL."""
        url = cls.split_url(written.pop("url"))
        settings, parameters = cls.url_settings(url), dict(parse_qsl(url.query, keep_blank_values=True))
        number = parameters.pop("db", url.path.strip("/") or "0")
        if not number.isdecimal():
            raise ValueError("the database is a number; write redis://HOST/NUMBER, or rediss:// for TLS")
        for name, value in parameters.items():
            requirement = value.lower().removeprefix("cert_")  # CERT_NONE means the same as none
            if name != "ssl_cert_reqs" or requirement not in _VERIFIES:
                raise ValueError("the URL may have only these parameters: db, and ssl_cert_reqs as none or required")
            settings["verify"] = _VERIFIES[requirement]
        if "query" in written:
            raise ValueError("what is sent to Redis is called command, as in {command: LLEN jobs}")
        return settings | {"db": int(number), "tls": url.scheme == "rediss"} | written

    def prepare(self) -> None:
        """Import the driver, and load the files for the login, TLS and the proxy."""
        require_driver("canary.protocols.redis_client", "redis")
        self.current_password()
        # The second argument lists the ALPN protocols, or is None without TLS.
        prepare_connection(self, () if self.tls else None)

    async def run(self, probe: Probe) -> None:
        """Log in, send the command, and write."""
        async with probe.stream(self) as streams:
            if self.tls:
                await probe.start_tls(streams[1], self, self.host)
            async with open_session(streams, probe.trace, self.username, self.current_password(), self.db) as session:
                if self.command or not self.write:
                    await self.verify_result(await session.send(*self.command or ("PING",)), probe)
                if self.write and not await session.write_and_read(self.key_prefix, self.new_value(probe)):
                    raise AttemptFailed("write_not_read_back", "the new key is missing or has another value")
