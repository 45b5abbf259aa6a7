"""Build an HTTP check's secret headers from files: bearer token, Basic auth and custom headers (shell)."""

from base64 import b64encode

from canary.web.request import HttpRequest
from fivenines_core.io.secret_file import read_secret, read_token


def secret_headers(check: HttpRequest) -> dict[str, str]:
    """Return the headers from the files' current contents. Raises ``ValueError`` if a file has never been usable."""
    try:
        headers = {name: read_token(file) for name, file in check.header_files.items()}
        if check.token_file:
            headers["Authorization"] = f"Bearer {read_token(check.token_file)}"
        if check.password_file:  # RFC 7617, section 2
            login = f"{check.username}:{read_secret(check.password_file)}"
            headers["Authorization"] = f"Basic {b64encode(login.encode()).decode()}"
    except (OSError, ValueError) as error:
        raise ValueError(f"its login: {error}") from error
    return headers


def file_secrets(check: HttpRequest) -> list[str]:
    """Return the secrets that the check reads from files, as they are on the wire and in their files."""
    password = [read_secret(check.password_file)] if check.password_file else []
    return [*secret_headers(check).values(), *password]
