"""The settings of a login with OAuth2 client credentials (pure)."""

from typing import Annotated, Any, Self

from pydantic import BeforeValidator, Field, model_validator

from fivenines_core.model.http_urls import HttpUrl
from fivenines_core.model.input_kinds import Line
from fivenines_core.model.settings import Frozen, Holds, TokenFile


def _split_words(value: Any) -> Any:
    return value.split() if isinstance(value, str) else value


SecretLine = Annotated[Line, Field(min_length=1)]


class OAuth2(Frozen):
    """The client credentials with which a check or a mail account gets its access token (RFC 6749, section 4.4)."""

    token_url: HttpUrl = Field(description="The URL of the token endpoint.")
    client_id: Line = Field(min_length=1)
    client_secret: Annotated[SecretLine | None, Holds.SECRET] = Field(
        None, repr=False, description="The client's secret, usually as ${NAME}."
    )
    client_secret_file: TokenFile | None = Field(None, description="The file with the client's secret.")
    scopes: Annotated[tuple[Line, ...], BeforeValidator(_split_words, json_schema_input_type=str | list[str])] = ()
    params: Annotated[dict[Line, Line | tuple[Line, ...]], Holds.PARAMETERS] = Field(
        {}, max_length=20, repr=False, description="More parameters of the token request, such as audience."
    )

    @model_validator(mode="after")
    def _require_one_secret(self) -> Self:
        if (self.client_secret is None) == (self.client_secret_file is None):
            raise ValueError("write either client_secret: ${NAME} or client_secret_file: FILE")
        return self
