"""The settings with which an HTTP request identifies itself: headers, a token, a password or OAuth2 (pure)."""

from typing import Annotated, Any, Self

from pydantic import BeforeValidator, Field, model_validator

from fivenines_core.model.input_kinds import Line
from fivenines_core.model.oauth2_settings import OAuth2, SecretLine
from fivenines_core.model.settings import Frozen, Holds, TokenFile

LOGIN_SETTINGS = ("token", "token_file", "username", "password", "password_file", "oauth2")


def _normalize_token(value: Any) -> Any:
    if isinstance(value, str) and value.lower().startswith("bearer "):
        raise ValueError("write the token alone; the word Bearer is added to it")
    return value.strip() if isinstance(value, str) else value


class LoginSettings(Frozen):
    """The headers and the login of a request, or of all steps of a journey."""

    headers: Annotated[dict[Line, Line], Holds.PARAMETERS] = Field({}, max_length=50)
    header_files: dict[Line, TokenFile] = Field(
        {}, max_length=50, description="Maps a request header to the file that holds its secret value."
    )
    token: Annotated[SecretLine, BeforeValidator(_normalize_token), Holds.SECRET] | None = Field(
        None, repr=False, description="A bearer token to send with the request, usually as ${NAME}."
    )
    token_file: TokenFile | None = Field(None, description="The file with a bearer token to send with the request.")
    username: Line | None = Field(
        None, description="The user name for HTTP basic authentication. Requires password or password_file."
    )
    password: Annotated[SecretLine | None, Holds.SECRET] = Field(
        None, repr=False, description="The password of username, usually as ${NAME}."
    )
    password_file: TokenFile | None = None
    oauth2: OAuth2 | None = Field(None, description="The client credentials with which to get a bearer token.")

    @property
    def has_login(self) -> bool:
        """True if the settings produce an ``Authorization`` header."""
        is_header = any(name.lower() == "authorization" for name in (*self.headers, *self.header_files))
        return is_header or any(getattr(self, name) is not None for name in LOGIN_SETTINGS)

    @model_validator(mode="after")
    def _check_login(self) -> Self:
        has_username = self.username is not None
        has_password = self.password is not None or self.password_file is not None
        if has_username != has_password:
            raise ValueError("username and password_file belong together, or username and password: ${NAME}")
        logins = [name for name in LOGIN_SETTINGS if name != "username" and getattr(self, name) is not None]
        if len(logins) > 1:
            raise ValueError(f"the header authorization is set twice; keep {logins[0]} or {logins[1]}")
        # Each login sets the header Authorization. No header may come from two of headers, header_files and the login.
        names = [*{name.lower() for name in self.headers}, *map(str.lower, self.header_files)]
        names += ["authorization" for _ in logins]
        if twice := next((name for name in names if names.count(name) > 1), None):
            raise ValueError(
                f"the header {twice} is set twice; keep one of {', '.join(('headers', 'header_files', *logins))}"
            )
        return self
