"""The section ``traffic``: the sample applications of the bundled store (pure)."""

from typing import Annotated

from pydantic import Field

from fivenines_core.model.input_kinds import ListOf, Words
from fivenines_core.model.settings import Frozen, Host, TokenFile, Url


class TrafficConfig(Frozen):
    """Light traffic from two sample applications, so that the bundled store has customers."""

    tables: Words = ("orders", "sessions")
    requests_per_second: float = Field(
        4.0, ge=0, description="The request rate over all tables together. 0 turns the sample traffic off."
    )
    admin_host: Host = "127.0.0.1"
    admin_port: int = Field(8094, ge=1, le=65535)
    admin_token_file: TokenFile | None = None
    routers: Annotated[tuple[str, ...], ListOf.WORDS] = Field(
        (),
        description="The base URLs of the demo database's routers (front-end servers), which are used in turn. "
        "`fivenines up` fills this in.",
    )
    access_key_id: str = "fivenines"
    secret_access_key_file: TokenFile | None = None
    csm_host: Host = "127.0.0.1"
    csm_port: int | None = Field(
        None,
        ge=0,
        le=65535,
        description="The UDP port to which the first sample application sends its SDK's client-side monitoring events.",
    )
    collector: Url | None = Field(
        None,
        description="The base URL of the collector to which the second sample application posts its request "
        "counts, from a hook in its SDK.",
    )
    collector_token_file: TokenFile | None = None
