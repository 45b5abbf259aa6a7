"""Help an operator to address a text for customers, and print the status pages that show it (shell)."""

import shlex
from collections.abc import Callable, Sequence

import typer

from dashboards.console.publishing import addressee_text, latest_update
from fivenines.clients.alarm_engine import AlarmEngineClient, EngineUnreachable, RequestRejected
from fivenines.commands.display.views import escape_for_terminal
from fivenines.commands.shared.output import exit_on, fail
from fivenines_core.model.formatting import plural
from fivenines_core.wire.api_incidents import Incident
from fivenines_core.wire.api_status_pages import Addressee, PageLink

MAX_LINES = 10


def check_addressees(client: AlarmEngineClient, incident: str, text: str, to: Sequence[str]) -> None:
    """Exit with the choices for ``--to`` if it is wrong, or if it is missing and the update needs it."""
    preview = client.preview_update(incident)
    if to:
        with exit_on(RequestRejected, prefix="fivenines incidents: --to"):
            client.preview_update(incident, to)
    elif preview.must_choose:
        fail(_request_to_choose(incident, text, preview.choices))


def _request_to_choose(incident: str, text: str, choices: Sequence[Addressee]) -> str:
    options = [f"--to {shlex.quote(choice.name)}  ({addressee_text(choice)})" for choice in choices]
    example = shlex.join(["fivenines", "incidents", "publish", incident, text, "--to", choices[0].name])
    return (
        "Not published: this incident may concern only some customers. Say whom the update is for:\n"
        f"{_short_list(options)}\n"
        f"Example: {example}"
    )


def pages_of_latest_update(client: AlarmEngineClient, incident: Incident) -> list[PageLink]:
    """Return the pages that the alarm engine has stored with an incident's newest update."""
    update = latest_update(incident)
    names = update.pages if update and update.pages else ()
    return [page for page in client.status_pages() if page.name in names]


def print_readers(subject: str, find_pages: Callable[[], Sequence[PageLink]], *, as_json: bool) -> None:
    """Print where a published text, such as the ``notice``, appears. With ``as_json``, print only warnings."""
    try:
        pages = find_pages()
    except (EngineUnreachable, RequestRejected) as error:
        # The command must still succeed, or the operator would publish the text a second time.
        typer.echo(f"Warning: the {subject} is saved, but its status pages are unknown: {error}", err=True)
        return
    if not pages:
        advice = "The pages show only what console.public_services, status_pages and customers list."
        typer.echo(f"Warning: nobody will see the {subject} on a status page. {advice}", err=True)
    elif not as_json:
        typer.echo(f"The {subject} appears on {plural(len(pages), 'status page')}:")
        typer.echo(_short_list([f"{page.title}  {page.url}" for page in pages]))


def _short_list(lines: Sequence[str]) -> str:
    shown = list(lines[:MAX_LINES])
    if len(lines) > MAX_LINES:
        shown.append(f"and {len(lines) - MAX_LINES} more")
    return "\n".join(f"  {escape_for_terminal(line)}" for line in shown)
