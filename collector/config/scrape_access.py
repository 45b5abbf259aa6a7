"""Settings with which the collector logs in to a metrics page or a Prometheus server (pure)."""

import re
from typing import Annotated, Any, Self

from pydantic import AfterValidator, Field, field_validator, model_validator

from fivenines_core.model.setting_rules import require_both_or_neither
from fivenines_core.model.settings import CaFile, CertificateFile, Frozen, Holds, KeyFile, TokenFile

_RESERVED_HEADERS = frozenset({"accept-encoding", "connection", "content-length", "transfer-encoding"})
# The ``remote_write`` section has other names for these settings. They are accepted here too.
_REMOTE_WRITE_NAMES = {
    "bearer_token_file": "token_file",
    "client_certificate_file": "certificate_file",
    "client_key_file": "key_file",
}


def _header_value(text: str) -> str:
    if not (text.strip().isascii() and text.strip().isprintable()):
        raise ValueError("a header can only hold one line of printable ASCII text")
    return text.strip()


def _bearer_token(text: str) -> str:
    if text.lower().startswith("bearer "):
        raise ValueError("write the token alone; the word Bearer is added to it")
    return _header_value(text)


_HeaderValue = Annotated[str, AfterValidator(_header_value)]


class ScrapeAccess(Frozen):
    """The login, headers and TLS settings for reading counters."""

    token: Annotated[str, Field(min_length=1), AfterValidator(_bearer_token), Holds.SECRET] | None = Field(
        None, repr=False, description="A bearer token to send, usually as ${NAME}."
    )
    token_file: TokenFile | None = Field(None, description="The file with a bearer token to send.")
    username: str | None = Field(
        None, description="The user name for HTTP basic authentication. Requires password or password_file."
    )
    password: Annotated[str | None, Holds.SECRET] = Field(
        None, repr=False, description="The password of username, usually as ${NAME}."
    )
    password_file: TokenFile | None = Field(None, description="The file with the password of username.")
    tenant: _HeaderValue | None = Field(
        None, description="The Mimir or Cortex tenant, which is sent in the X-Scope-OrgID header."
    )
    headers: Annotated[dict[str, _HeaderValue], Holds.PARAMETERS] = Field(
        {}, repr=False, description="More headers to send with every request."
    )
    ca_file: CaFile | None = Field(
        None, description="The CA file that verifies the server's certificate. Defaults to the system's CAs."
    )
    certificate_file: CertificateFile | None = Field(
        None, description="The client certificate, if the server requires one."
    )
    key_file: KeyFile | None = Field(None, description="The key of the client certificate.")

    @model_validator(mode="before")
    @classmethod
    def _accept_remote_write_names(cls, value: Any) -> Any:
        if not isinstance(value, dict):
            return value
        renamed = {other: name for other, name in _REMOTE_WRITE_NAMES.items() if name not in value}
        return {renamed.get(key, key): setting for key, setting in value.items()}

    @field_validator("headers")
    @classmethod
    def _check_header_names(cls, headers: dict[str, str]) -> dict[str, str]:
        for name in headers:
            if not re.fullmatch(r"[!#$%&'*+.^_`|~0-9A-Za-z-]+", name):
                raise ValueError(f"{name!r} is not the name of a header")
            if name.lower() in _RESERVED_HEADERS:
                raise ValueError(f"{name} is set by fivenines; remove it")
        return headers

    @model_validator(mode="after")
    def _check_login(self) -> Self:
        if (self.username is None) != (self.password is None and self.password_file is None):
            raise ValueError("username and password_file belong together, or username and password: ${NAME}")
        require_both_or_neither(self, "certificate_file", "key_file")
        headers = {name.lower() for name in self.headers}
        logins = [key for key in ("token", "token_file", "password", "password_file") if getattr(self, key) is not None]
        logins += ["the header Authorization"] if "authorization" in headers else []
        if len(logins) > 1:
            raise ValueError(f"there are two logins; keep {logins[0]} or {logins[1]}")
        if self.tenant and "x-scope-orgid" in headers:
            raise ValueError("the tenant is set twice; keep tenant or the header X-Scope-OrgID")
        return self
