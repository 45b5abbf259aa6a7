"""The command ``fivenines join``: make this folder a canary of a centre (shell).

The centre is the installation that has the configuration file, stores the results and sends the pages. It gives each
canary an "assignment": the name of its location and the checks to run there.
"""

import contextlib
import os
from pathlib import Path
from typing import Annotated

import typer

from canary.config.names import host_and_port
from canary.joining.addresses import centre_url
from canary.joining.centre import Centre
from canary.joining.folder import JoinedFolder, JoinError, LastContact, Membership, Status
from canary.joining.gateway_link import Unreachable
from canary.joining.process import permissions_of
from fivenines.commands.running.joined_folder import StateDirOption, run_canary, say
from fivenines.commands.shared.flag_kinds import names_option
from fivenines.commands.shared.output import exit_on
from fivenines.embedded.runtime import keep_heap_small, run
from fivenines_core.io.default_paths import DEFAULT_FILES, DEFAULT_STATE_DIR
from fivenines_core.io.optional_output import make_output_optional
from fivenines_core.io.secret_file import read_secret
from fivenines_core.model.join_token import JoinToken

CENTRE_FOLDERS = ("collector", "cfa", "gateway")

UrlArgument = Annotated[
    str | None, typer.Argument(metavar="[URL]", help="The centre's address. Default: $FIVENINES_URL.")
]
TokenOption = Annotated[
    str | None,
    typer.Option("--token", help="The token that `fivenines locations add` printed. Default: $FIVENINES_TOKEN."),
]
TokenFileOption = Annotated[
    Path | None,
    typer.Option(
        "--token-file",
        help="A file with the token, which keeps it out of the process list. Default: $FIVENINES_TOKEN_FILE.",
    ),
]
CommandsOption = Annotated[
    list[str] | None,
    typer.Option(
        "--allow-command",
        metavar="COMMAND",
        help="Let checks run exactly this command, such as './smoke.sh --fast'. A last word * allows any further "
        "arguments. Include a check's cwd and env: 'cd /srv && MODE=* ./smoke.sh'. Repeatable.",
    ),
]
PythonOption = Annotated[
    list[str] | None,
    names_option(
        "--allow-python",
        "Let checks call this FILE.py, FILE.py:FUNCTION or entry point. Repeatable.",
    ),
]
AnyCommandOption = Annotated[
    bool, typer.Option("--allow-any-command", help="Let the centre run any command or Python code on this machine.")
]
SecretsOption = Annotated[
    list[str] | None,
    names_option(
        "--allow-secret",
        "Let checks name only these variables, files and folders, such as 'SHOP_*' or /etc/shop. Repeatable. "
        "Default: all that this user can read.",
    ),
]
HealthOption = Annotated[
    str | None,
    typer.Option(
        "--health-port",
        metavar="[HOST:]PORT",
        envvar="FIVENINES_HEALTH_PORT",
        help="Serve /live, /ready and /metrics, on all interfaces unless HOST is given. Default: no open port.",
    ),
]
NoRunOption = Annotated[bool, typer.Option("--no-run", help="Join and exit. `fivenines up` then starts the canary.")]


def join(
    url: UrlArgument = None,
    token: TokenOption = None,
    token_file: TokenFileOption = None,
    commands: CommandsOption = None,
    python_modules: PythonOption = None,
    any_command: AnyCommandOption = False,
    secrets: SecretsOption = None,
    health_port: HealthOption = None,
    no_run: NoRunOption = False,
    state_dir: StateDirOption = None,
) -> None:
    """Probe from this machine for a centre, which sends the checks.

    Run it in an empty folder. It only connects outwards, through HTTPS_PROXY if that is set. Afterwards, the same
    command or `fivenines up` resumes, also while the centre is away. Each join replaces the permissions of the last.

    Example: fivenines join https://monitor.example:8443 --token TOKEN
    """
    make_output_optional()
    folder = JoinedFolder(state_dir or DEFAULT_STATE_DIR)
    with exit_on(JoinError, OSError, ValueError, prefix="fivenines join"):
        saved = folder.membership()
        if saved is None:
            _refuse_a_centre(folder, has_own_state_dir=state_dir is not None)
        address = _url(url, saved)
        # The saved token is never sent to another address than the one that it was saved with.
        token_text, token_path = _token(token, token_file, saved if saved and saved.url == address else None)
        membership = Membership(
            url=address,
            token=token_text,
            token_file=token_path,
            commands=tuple(commands or ()),
            python_modules=tuple(python_modules or ()),
            any_command=any_command,
            secrets=tuple(secrets or ()),
            health_address=_health_address(health_port) if health_port else None,
        )
        # This is called only to reject a malformed --allow option before anything is saved.
        permissions_of(membership, folder)
        with folder.lock():
            if no_run or saved is None or (saved.url, saved.token) != (membership.url, membership.token):
                # A URL that was typed must be reachable now. One from the environment, as in a container, need not be.
                _first_contact(folder, membership, may_wait=not no_run and url is None)
            folder.save_membership(membership)
            if no_run:
                say(f"start the canary with: fivenines up{f' --state-dir {state_dir}' if state_dir else ''}")
            else:
                run_canary(folder, membership)


def _refuse_a_centre(folder: JoinedFolder, *, has_own_state_dir: bool) -> None:
    """Raise ``JoinError`` if a centre uses this folder. With ``--state-dir``, a configuration file is no obstacle."""
    signs = [*(() if has_own_state_dir else DEFAULT_FILES), *(folder.state_dir / name for name in CENTRE_FOLDERS)]
    if sign := next((path for path in signs if path.exists()), None):
        raise JoinError(f"this folder belongs to a centre, since it has {sign}; join from an empty folder")


def _url(argument: str | None, saved: Membership | None) -> str:
    if text := argument or os.environ.get("FIVENINES_URL") or (saved and saved.url):
        return centre_url(text)
    raise JoinError(
        "name the centre: fivenines join URL --token TOKEN. `fivenines locations add NAME` there prints both"
    )


def _token(text: str | None, file: Path | None, saved: Membership | None) -> tuple[str, str | None]:
    """Return the token, from the options, else from the environment, else the saved one; and its file, if any."""
    if text is None and file is None:
        text, name = os.environ.get("FIVENINES_TOKEN") or None, os.environ.get("FIVENINES_TOKEN_FILE")
        file = Path(name) if name else None
    if text is not None and file is not None:
        raise JoinError("give either the token or its file, not both")
    if file is not None:
        return JoinToken.parse(read_secret(file.expanduser())).text, str(file.expanduser().absolute())
    if text is not None:
        return JoinToken.parse(text).text, None
    if saved is not None:
        return saved.token, saved.token_file
    raise JoinError("give the token with --token, --token-file, FIVENINES_TOKEN or FIVENINES_TOKEN_FILE")


def _health_address(text: str) -> tuple[str, int]:
    with contextlib.suppress(ValueError):
        bare_port = text.removeprefix(":")
        host, port = host_and_port(f"0.0.0.0:{bare_port}" if bare_port.isdecimal() else text, 0)
        if port:
            return host, port
    raise JoinError(f"--health-port: write PORT or HOST:PORT, not {text!r}")


def _first_contact(folder: JoinedFolder, membership: Membership, *, may_wait: bool) -> None:
    """Test the address and the token, and save the assignment.

    A container may start before its centre. So with ``may_wait``, an unreachable centre is no error, and the canary
    keeps trying once it runs.
    """
    keep_heap_small()
    centre = Centre(membership, LastContact(), os.environ, say)
    try:
        run(centre.contact_once())
    except Unreachable as error:
        if not may_wait:
            raise JoinError(
                f"{error}\nCheck the address and the firewall, and that the centre runs with `fivenines up --listen`."
            ) from error
    contact = centre.last_contact()
    folder.save_last_contact(contact)
    folder.save_status(Status())
    if contact.assignment is not None:
        say(f"joined as {contact.assignment.location}")
