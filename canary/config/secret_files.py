"""Read the secret files that the canary's settings name (shell)."""

from pathlib import Path

from fivenines_core.io.reloading import ReloadingValue
from fivenines_core.io.secret_file import read_token


def renewed_secret(path: Path | None, setting: str) -> ReloadingValue[str | None]:
    """Return a reloading reader of the file that ``canary.SETTING`` names. It yields None if ``path`` is None."""
    return ReloadingValue(lambda: _read(path, setting), path)


def _read(path: Path | None, setting: str) -> str | None:
    try:
        return read_token(path) if path else None
    except FileNotFoundError as error:
        raise FileNotFoundError(f"canary.{setting}: {path} not found") from error
    except (OSError, ValueError) as error:
        raise OSError(f"canary.{setting}: {error}") from error
