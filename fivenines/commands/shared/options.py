"""Options and helpers shared by the commands: loading and checking the configuration (shell)."""

import socket
from pathlib import Path
from typing import Annotated

import typer

from collector.config.gateway import GatewayConfig
from fivenines.clients.running import Running, find_running, running_in
from fivenines.commands.shared.config_options import REGION, ConfigOption, RegionOption
from fivenines.commands.shared.output import FINDING, USAGE, JsonOption, exit_on, fail, print_json, print_warnings
from fivenines.commands.shared.unapplied_edit import warn_of_unapplied_edit
from fivenines.config import Config, ConfigError, load
from fivenines.config.origin import NO_COMPONENT, Purpose
from fivenines.config.regions import is_witness, region_configs
from fivenines.embedded.resolved import FOR_COMMANDS, RESOLVED, read_resolved
from fivenines_core.model.listening import ListenAddress, listener_url, without_wildcard
lazy from fivenines.embedded.config_files import check_problems, endpoint_problems

# Most commands import these from here.
__all__ = [
    "FINDING",
    "REGION",
    "USAGE",
    "ConfigOption",
    "JsonOption",
    "RegionOption",
    "fail",
    "print_json",
    "print_warnings",
]

ListenOption = Annotated[
    str | None,
    typer.Option(
        "--listen",
        metavar="[HOST:]PORT",
        help="Accept canaries of other locations on this address, with TLS. Default: gateway.listen.",
    ),
]
QuietOption = Annotated[
    bool, typer.Option("--quiet", help="Print only progress and incident changes, without the live table.")
]


def load_config_or_exit(path: Path | None, state_dir: Path | None = None, purpose: Purpose = FOR_COMMANDS) -> Config:
    """Load the configuration, optionally overriding ``state_dir``; if it is invalid, print each problem and exit 2."""
    try:
        return load(path, purpose).with_state_dir(state_dir)
    except ConfigError as error:
        fail(str(error))


def parse_listen_option(text: str | None) -> ListenAddress | None:
    """Parse the value of ``--listen``, or exit with status 2."""
    with exit_on(ValueError, prefix="--listen"):
        return None if text is None else ListenAddress.parse(text)


def public_url(settings: GatewayConfig, address: ListenAddress) -> str:
    """Return the URL that canaries dial to reach a gateway that listens on ``address``."""
    name = socket.gethostname()
    return without_wildcard(settings.url, name) if settings.url else listener_url(*address, tls=True, name=name)


def warn_of_unusable_checks(config: Config) -> None:
    """Print a warning for each check or table that lacks a file or a library here. The others run all the same."""
    print_warnings(f"a check cannot run: {problem}" for problem in check_problems(config))
    print_warnings(f"a table cannot be probed: {problem}" for problem in endpoint_problems(config))


def load_effective_config(path: Path | None, state_dir: Path | None = None) -> Config:
    """Return :func:`load_instance_config` for one region, with the values that ``fivenines up`` filled in."""
    return next(iter(load_region_configs(path, state_dir).values()))


def load_instance_config(path: Path | None, state_dir: Path | None = None) -> Config:
    """Return the settings of the running instance, whatever its file says by now. If none runs, load the file."""
    running = find_running(path, state_dir)
    if not running:
        # The first search only guessed the state directory, which may come from a variable or an included file.
        config = load_config_or_exit(path, state_dir)
        running = find_running(path, config.state_dir)
        if not running:
            return config
    warn_of_unapplied_edit(running)
    return _load_running(running)


def _load_running(running: Running) -> Config:
    return load_config_or_exit(Path(running.state_dir, RESOLVED), purpose=NO_COMPONENT)


def load_region_configs(path: Path | None, state_dir: Path | None = None) -> dict[str, Config]:
    """Return the configuration of each region, with the values that ``fivenines up`` filled in.

    With ``--region``, return only that one. Only the demo has several regions; the first is the configuration itself.
    """
    first, selected = load_instance_config(path, state_dir), REGION.get()
    configs = region_configs(first)
    for name, config in configs.items():
        # For the first region, ``load_instance_config`` has already looked for a running instance.
        running = None if config is first else running_in(config.state_dir)
        configs[name] = _load_running(running) if running else read_resolved(config)
    if selected is None:
        return configs
    if selected not in configs:
        fail(f"No region '{selected}'. Configured: {', '.join(configs)}.")
    if is_witness(configs[selected]):
        fail(f"{selected} is the witness: it has no canaries and serves no global table. See `fivenines status`.")
    return {selected: configs[selected]}
