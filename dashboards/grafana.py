"""Push the dashboards to Grafana with the ``grafana-api`` client (shell).

Any client that satisfies :class:`GrafanaClient` works, so a maintained fork can replace it. Pushing is idempotent.
"""

import re
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Protocol, cast
from urllib.parse import urlsplit

import requests
from grafana_api.grafana_api import GrafanaClientError, GrafanaException, GrafanaServerError, GrafanaUnauthorizedError
from grafana_api.grafana_face import GrafanaFace

from dashboards.boards.board import Json
from dashboards.build import BOARDS
from dashboards.config import GrafanaConfig
from fivenines_core.io.requests_trust import system_trust
from fivenines_core.io.secret_file import read_token

TIMEOUT_SECONDS = 10.0
GRAFANA_MANAGED_KEYS = ("id", "version")
"""The keys that Grafana adds to a dashboard. They differ between Grafana instances."""


class GrafanaError(Exception):
    """The push failed. The message suggests a remedy."""


class GrafanaUnreachable(GrafanaError):
    """Grafana did not respond, had a server error, or the response was not from Grafana."""


class GrafanaRefused(GrafanaError):
    """Grafana rejected the request."""


class TokenMissing(GrafanaError):
    """The token file cannot be read or is empty."""


class FolderApi(Protocol):
    """The client's methods for Grafana folders."""

    def get_folder(self, uid: str) -> Json:
        """Return a folder at any depth. Raise if it does not exist."""
        ...

    def get_all_folders(self) -> list[Json]:
        """Return all top-level folders that the token may see."""
        ...

    def create_folder(self, title: str, uid: str | None = None) -> Json:
        """Create a folder."""
        ...


class DashboardApi(Protocol):
    """The client's methods for Grafana dashboards."""

    def get_dashboard(self, dashboard_uid: str) -> Json:
        """Return ``{"dashboard": …, "meta": …}``. Raise if the dashboard does not exist."""
        ...

    def update_dashboard(self, dashboard: Json) -> Json:
        """Create or replace a dashboard."""
        ...


class GrafanaClient(Protocol):
    """The subset of ``grafana_api.GrafanaFace`` that this module uses."""

    folder: FolderApi
    dashboard: DashboardApi


def push(
    config: GrafanaConfig,
    client: GrafanaClient | None = None,
    on_pushed: Callable[[str], None] = lambda _: None,
    boards: Mapping[str, Json] = BOARDS,
) -> list[str]:
    """Push the dashboards to the configured folder, returning a status line each. Raises :class:`GrafanaError`.

    ``on_pushed`` gets each line at once, since a later dashboard may fail.
    """
    try:
        client = client or connect(config)
        with system_trust():
            folder = _folder_uid(client, config.folder)
            lines = []
            for board in boards.values():
                lines.append(_upsert(client, config, folder, board))
                on_pushed(lines[-1])
            return lines
    except GrafanaUnauthorizedError as error:
        raise GrafanaRefused(f"{config.url} does not accept the token; is grafana.token_file current?") from error
    except GrafanaClientError as error:
        raise GrafanaRefused(_rejection_message(config, error)) from error
    except GrafanaServerError as error:
        raise GrafanaUnreachable(f"{config.url} answered {error.status_code}; try again later") from error
    except (requests.RequestException, ValueError, KeyError, TypeError) as error:
        reason = (
            "does not answer like Grafana" if not isinstance(error, requests.RequestException) else "cannot be reached"
        )
        raise GrafanaUnreachable(f"{config.url} {reason}: {error}; is grafana.url right?") from error


def connect(config: GrafanaConfig) -> GrafanaClient:
    """Create a client with a timeout, anonymous if no token file is configured. Raises :class:`TokenMissing`."""
    parts = urlsplit(config.url)
    if parts.scheme not in ("http", "https") or not parts.hostname:
        raise GrafanaError(f"grafana.url must be http:// or https:// and a host, not {config.url!r}")
    path = parts.path.strip("/")
    token = _read_token(config.token_file)
    client = GrafanaFace(
        auth=token,
        host=f"[{parts.hostname}]" if ":" in parts.hostname else parts.hostname,
        port=parts.port,
        url_path_prefix=f"{path}/" if path else "",
        protocol=parts.scheme,
        timeout=TIMEOUT_SECONDS,
    )
    if not token:
        # Otherwise the client would send an empty bearer token.
        client.api.auth = None
    return cast("GrafanaClient", client)


def _read_token(path: Path | None) -> str:
    """Read the token, or return "" if none is configured."""
    if path is None:
        return ""
    try:
        return read_token(path)
    except (OSError, ValueError) as error:
        raise TokenMissing(f"grafana.token_file {error}") from error


def _folder_uid(client: GrafanaClient, title: str) -> str:
    """Return the uid of the folder from an earlier push (even if renamed), else one with this title, else a new one."""
    # Grafana allows only these characters in a uid, and at most 40.
    uid = re.sub(r"[^A-Za-z0-9_-]+", "-", title)[:40]
    if _get_or_none(client.folder.get_folder, uid) is not None:
        return uid
    for folder in client.folder.get_all_folders():
        if folder["title"] == title:
            return str(folder["uid"])
    return str(client.folder.create_folder(title, uid=uid)["uid"])


def _upsert(client: GrafanaClient, config: GrafanaConfig, folder: str, dashboard: Json) -> str:
    """Create or update a dashboard unless it is unchanged, and return a status line."""
    existing = _get_or_none(client.dashboard.get_dashboard, dashboard["uid"])
    address = f"{config.url.rstrip('/')}/d/{dashboard['uid']}"
    if existing is not None and _is_unchanged(existing, dashboard, folder):
        return f"{dashboard['title']}: unchanged, {address}"
    message = {"dashboard": dashboard, "folderUid": folder, "overwrite": True, "message": "pushed by fivenines"}
    client.dashboard.update_dashboard(message)
    return f"{dashboard['title']}: {'created' if existing is None else 'updated'}, {address}"


def _get_or_none(get: Callable[[str], Json], uid: str) -> Json | None:
    """Return the object with this uid, or None if it may be missing.

    Grafana checks the permission on an object before it looks for it, so only an Admin gets 404; an Editor gets 403.
    If the permission really is missing, the write that follows is rejected.
    """
    try:
        return get(uid)
    except GrafanaException as error:
        if error.status_code in (403, 404):
            return None
        raise


def _is_unchanged(existing: Json, dashboard: Json, folder: str) -> bool:
    """Return True if Grafana already has this dashboard in this folder."""
    stored: dict[str, Any] = {
        key: value for key, value in existing["dashboard"].items() if key not in GRAFANA_MANAGED_KEYS
    }
    wanted = {key: value for key, value in dashboard.items() if key not in GRAFANA_MANAGED_KEYS}
    return stored == wanted and existing.get("meta", {}).get("folderUid") == folder


def _rejection_message(config: GrafanaConfig, error: GrafanaClientError) -> str:
    """Explain a 4xx response from Grafana to the user."""
    if error.status_code == 403:
        return f"{config.url}: the token may not do this; it needs the Editor role ({error.message})"
    return f"{config.url} refused: {error.message}"
