"""The headers of a check that come from files: its token, its password, and others (shell)."""

from base64 import b64encode

from canary.config.checks import HttpCheck
from fivenines_core.io.secret_file import secret_in, token_in


def secret_headers(check: HttpCheck) -> dict[str, str]:
    """As the files have them now. Raises ``ValueError`` for a file that was never usable."""
    try:
        found = {name: token_in(file) for name, file in check.header_files.items()}
        if check.token_file:
            found["Authorization"] = f"Bearer {token_in(check.token_file)}"
        if check.password_file:  # RFC 7617, section 2
            login = f"{check.username}:{secret_in(check.password_file)}"
            found["Authorization"] = f"Basic {b64encode(login.encode()).decode()}"
    except (OSError, ValueError) as error:
        raise ValueError(f"the login of the check {check.name}: {error}") from error
    return found
