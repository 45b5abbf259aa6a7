"""Build the secret headers of a request from its settings and files: bearer token, Basic auth and others (shell)."""

from canary.web.login_settings import LoginSettings
from canary.web.templates import NO_VALUES, Values, fill, fill_header
from fivenines_core.io.oauth2 import basic_authorization, client_secret
from fivenines_core.io.secret_file import read_secret, read_token


def secret_headers(login: LoginSettings, values: Values = NO_VALUES) -> dict[str, str]:
    """Return the headers with the files' current contents. Raises ``ValueError`` if a file has never been usable."""
    try:
        headers = {name: read_token(file) for name, file in login.header_files.items()}
        token = read_token(login.token_file) if login.token_file else fill_header(login.token or "", values)
        if token:
            headers["Authorization"] = f"Bearer {token}"
        if login.username is not None:
            headers["Authorization"] = basic_authorization(fill(login.username, values), _password(login, values))
    except (OSError, ValueError) as error:
        raise ValueError(f"its login: {error}") from error
    return headers


def login_secrets(login: LoginSettings) -> list[str]:
    """Return the login's secrets, as they are on the wire and in their files. Raises like :func:`secret_headers`."""
    secrets = [*secret_headers(login).values(), _password(login), client_secret(login.oauth2) if login.oauth2 else ""]
    return list(filter(None, secrets))


def _password(login: LoginSettings, values: Values = NO_VALUES) -> str:
    return read_secret(login.password_file) if login.password_file else fill(login.password or "", values)
