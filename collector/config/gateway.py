"""Pydantic model of the ``gateway`` section of ``fivenines.yaml``: the port that joined canaries dial (pure)."""

import re
from pathlib import Path
from typing import Annotated, Self
from urllib.parse import urlsplit

from pydantic import Field, ValidationInfo, field_validator, model_validator

from fivenines_core.model.listening import ListenAddress
from fivenines_core.model.setting_rules import require_both_or_neither
from fivenines_core.model.settings import CertificateFile, File, Folder, Frozen, KeyFile, NeededBy, Reload, Url

DEFAULT_PORT = 8443


class GatewayConfig(Frozen):
    """The centre's TLS port, from which joined canaries get their checks and to which they send their results."""

    listen: str | None = Field(
        None,
        description="The address to listen on: PORT for all addresses of this machine, or HOST:PORT. If unset, "
        "`fivenines up` opens no port for other locations.",
    )
    url: Url | None = Field(
        None,
        description="The address at which canaries reach this gateway, such as https://mon.example:8443. Defaults "
        "to the listening address, or this machine's host name.",
    )
    data_dir: Annotated[Folder | None, Reload.REFUSED, NeededBy.ALL] = Field(
        None,
        description="The folder for the list of locations and the generated certificate. Defaults to the folder "
        "`gateway` in state_dir.",
    )
    tokens_dir: Annotated[Path, File.LOCATION_TOKENS] | None = Field(
        None,
        description="A folder that declares locations, such as a mounted Secret. Each file is named after a location, "
        "and holds its token. Changes apply within seconds.",
    )
    certificate_file: CertificateFile | None = Field(
        None,
        description="Your own certificate, with its chain. If unset, the gateway generates one, which the tokens pin.",
    )
    key_file: KeyFile | None = Field(None, description="The private key of certificate_file.")
    tls: bool = Field(
        True,
        description="If false, the gateway serves plain HTTP to a proxy that terminates TLS with a certificate that "
        "the canaries trust. Requires url.",
    )
    collector: Url | None = Field(
        None,
        description="The URL of the one collector that receives the results. Defaults to the address in the "
        "`collector` section, whose token_file is used in either case.",
    )
    peer: Url | None = Field(
        None,
        description="In a pair, the URL of the other machine's gateway. The two share their locations, and canaries "
        "report to either. Both need the same token in collector.token_file.",
    )
    connections_max: int = Field(
        1024,
        ge=1,
        description="The maximum number of open connections; each canary host holds three. At the limit, an idle "
        "connection is closed to make room.",
    )

    @field_validator("listen", mode="before")
    @classmethod
    def _check_listen(cls, value: object) -> str | None:
        return None if value is None else str(ListenAddress.parse(str(value)))

    @field_validator("url", "peer")
    @classmethod
    def _check_https(cls, url: str | None, info: ValidationInfo) -> str | None:
        if url is None:
            return None
        url = url.strip() if "://" in url else f"https://{url.strip()}"
        parts = urlsplit(url)
        if parts.scheme != "https" or not parts.hostname or parts.port == 0 or re.search(r"[\s@?#]", url):
            raise ValueError(f"write the {info.field_name} as https://HOST:PORT, such as https://mon.example:8443")
        return url.rstrip("/")

    @model_validator(mode="after")
    def _check_tls(self) -> Self:
        require_both_or_neither(self, "certificate_file", "key_file")
        if not self.tls and self.url is None:
            raise ValueError("tls: false needs url, the https address of the proxy in front of the gateway")
        if not self.tls and self.certificate_file is not None:
            raise ValueError("with tls: false the certificate belongs to the proxy; remove certificate_file")
        return self

    @property
    def address(self) -> ListenAddress:
        """The address to listen on; without ``listen``, the default port on all addresses."""
        return ListenAddress.parse(self.listen or str(DEFAULT_PORT))

    def folder(self, state_dir: Path) -> Path:
        """Return the gateway's folder."""
        return self.data_dir or state_dir / "gateway"
