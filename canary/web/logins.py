"""Build the secret headers of a request from its settings and files: bearer token, Basic auth and others (shell)."""

from base64 import b64encode

from canary.web.login_settings import LoginSettings, OAuth2
from canary.web.templates import NO_VALUES, Values, fill, fill_header
from fivenines_core.io.secret_file import read_secret, read_token


def secret_headers(login: LoginSettings, values: Values = NO_VALUES) -> dict[str, str]:
    """Return the headers with the files' current contents. Raises ``ValueError`` if a file has never been usable."""
    try:
        headers = {name: read_token(file) for name, file in login.header_files.items()}
        if (
            token := read_token(login.token_file)
            if login.token_file
            else login.token and fill_header(login.token, values)
        ):
            headers["Authorization"] = f"Bearer {token}"
        if login.username is not None:
            headers["Authorization"] = basic_authorization(fill(login.username, values), _password(login, values))
    except (OSError, ValueError) as error:
        raise ValueError(f"its login: {error}") from error
    return headers


def basic_authorization(username: str, password: str) -> str:
    """Return the value of the ``Authorization`` header (RFC 7617, section 2)."""
    return f"Basic {b64encode(f'{username}:{password}'.encode()).decode()}"


def client_secret(oauth2: OAuth2) -> str:
    """Return the client's current secret. Raises ``ValueError`` if its file has never been usable."""
    try:
        return read_token(oauth2.client_secret_file) if oauth2.client_secret_file else oauth2.client_secret or ""
    except (OSError, ValueError) as error:
        raise ValueError(f"its login: {error}") from error


def login_secrets(login: LoginSettings) -> list[str]:
    """Return the login's secrets, as they are on the wire and in their files. Raises like :func:`secret_headers`."""
    secrets = [*secret_headers(login).values(), _password(login), client_secret(login.oauth2) if login.oauth2 else ""]
    return list(filter(None, secrets))


def _password(login: LoginSettings, values: Values = NO_VALUES) -> str:
    return read_secret(login.password_file) if login.password_file else fill(login.password or "", values)
