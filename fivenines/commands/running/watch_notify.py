"""Turn the values of ``fivenines watch --notify`` into entries of the ``notify`` section (shell)."""

import os.path
import re
from pathlib import Path
from typing import Any

from cfa.config.destinations import Destination
from cfa.delivery.destinations.by_apprise import url_problem
from fivenines.commands.setup.importing_files import SecretFiles
from fivenines.commands.shared.flag_kinds import Recipients
from fivenines.importing.model import Secret

_FORMS = "webhook:URL, slack:FILE, mailto:ADDRESS, alertmanager:URL, or an Apprise URL such as ntfy://TOPIC"
# This finds a second destination, as in "webhook:URL,slack:FILE", "webhook:URL,ntfy://TOPIC" or
# "webhook:https://a.example mailto:ADDRESS".
_SECOND_DESTINATION = re.compile(r"[,;\s]((webhook|alertmanager|slack|apprise):|(?!https?:)\w+://)|://.*[,;\s]mailto:")


def parse_notify(value: Recipients, mail_server: str | None, secrets: SecretFiles) -> dict[str, Any]:
    """Return the entry for one value, or raise ``ValueError``. A secret gets a place in ``secrets``, not yet written."""
    text = value.text
    if _SECOND_DESTINATION.search(text):
        raise ValueError("--notify takes one destination; repeat it for each")
    kind, _, address = text.partition(":")
    if "@" in kind:  # a bare mail address
        kind = "mailto"
    # Apprise has a mailto:// too, but would take the recipient in mailto://ann@example.org for a login and a server.
    if address.startswith("//") and kind != "mailto":
        kind, address = "apprise", text
    match kind:
        case "webhook" | "alertmanager" if address:
            return {kind: address}
        case "apprise":
            return {"apprise": _apprise_settings(address.strip(), secrets)}
        case "slack" if Path(address).is_file():
            return {"slack": {"url_file": address}}
        case "slack":
            raise ValueError(f"{text}: write the address of Slack's webhook to a file, and name the file: slack:FILE")
        case "mailto" if mail_server:
            return {"mail": {"to": value.addresses(), "server": mail_server}}
        case "mailto":
            raise ValueError(f"{text}: name the mail server too: --mail-server HOST")
    raise ValueError(f"{text}: write {_FORMS}")


def _apprise_settings(address: str, secrets: SecretFiles) -> dict[str, str]:
    """Return the settings for an Apprise URL, or for the file with one. No error repeats the URL, which is a secret."""
    if "${" in address:  # variables are filled in only in the configuration file
        url = os.path.expandvars(address)
        if "${" not in url:  # one that is not set here is checked at the start
            _check_apprise_url(url)
        return {"url": address}
    if os.path.isfile(address):  # noqa: PTH113 -- Path.is_file raises if a URL is too long for a file's name
        if problem := url_problem(Destination(kind="apprise", url_file=Path(address))):
            raise ValueError(problem)
        return {"url_file": address}
    if "://" not in address:
        raise ValueError("--notify: write apprise:URL, or apprise:FILE with a file that exists")
    _check_apprise_url(address)
    scheme = address.partition(":")[0]
    return {"url_file": secrets.path_for(Secret(f"{scheme}-url", address))}


def _check_apprise_url(url: str) -> None:
    if not url or url_problem(Destination(kind="apprise", url=url)):
        raise ValueError(f"--notify: Apprise does not accept this URL; write {_FORMS}")
