"""Find the problems and warnings that ``fivenines config check`` reports about a file (shell)."""

import datetime as dt
import shlex
from dataclasses import dataclass, field
from pathlib import Path

from fivenines.commands.checking.running_settings import RunningSettings, compare_with_running
from fivenines.config import Config, ConfigError, default_file, load
from fivenines.config.ended_contracts import ended_contracts
from fivenines.config.holidays import holiday_warnings
from fivenines.config.origin import EVERYTHING, Purpose
from fivenines.config.reach import unreachable_destinations
from fivenines.config.unseen_acknowledgements import unseen_acknowledgements
from fivenines.embedded.change_warnings import change_warnings
from fivenines.embedded.config_files import SECTIONS, find_problems
from fivenines.embedded.reserved_names import hidden_modules
from fivenines.embedded.sign_in import missing_tokens
from fivenines.embedded.unreadable_logs import unreadable_logs
from fivenines.embedded.used_folder import demo_problem, reused_name_problems
from fivenines_core.io.validation_errors import format_error_list


@dataclass(frozen=True, slots=True)
class Findings:
    """The problems and warnings found without testing any service or destination."""

    path: Path | None
    """None if there is no file, so that the defaults apply."""
    config: Config | None
    """None if the file does not load."""
    problems: str
    """One line for each problem."""
    warnings: list[str] = field(default_factory=list)
    running: RunningSettings = field(default_factory=RunningSettings)


def examine(file: Path | None, files_of: list[str] | None, state_dir: Path | None, *, asks: bool) -> Findings:
    """Validate the file, and compare it with the running fivenines. The arguments are the command's options."""
    path = file or default_file()
    sections = files_of or list(SECTIONS)
    config, problems = _validate(path, sections, state_dir, asks=asks)
    if config is None:
        return Findings(path, None, problems)
    warnings = _setting_warnings(config)
    if "collector" in sections and not asks:  # --ask tests the logs itself
        warnings += unreadable_logs(config)
    if files_of or _is_wired_by_hand(config):
        warnings += missing_tokens(config, sections)
    running = compare_with_running(path, config.state_dir) if path else RunningSettings()
    warnings += running.warnings(_reload_command(file, state_dir))
    if asks and config.cfa.destinations and not (running.has_engine or running.errors):
        warnings.append(
            f"no alarm engine was found that runs this file with {config.state_dir.absolute()}, so a test page "
            "proves only that its destination accepts it; start fivenines, or repeat this where it runs"
        )
    return Findings(path, config, problems, warnings, running)


def _validate(
    path: Path | None, files_of: list[str], state_dir: Path | None, *, asks: bool
) -> tuple[Config | None, str]:
    """Return the configuration, or None if it does not load, and its problems as text."""
    if path is None:
        return Config(), demo_problem(Config()) or ""
    try:
        config = load(path, EVERYTHING if asks else Purpose(needs=files_of)).with_state_dir(state_dir)
    except ConfigError as error:
        return None, str(error)
    problems = [*find_problems(config, files_of), *reused_name_problems(config)]
    if problem := demo_problem(config):
        problems.append(f"{path}: {problem}")
    return config, format_error_list(problems)


def _setting_warnings(config: Config) -> list[str]:
    """Return the warnings that do not depend on the command's options."""
    origin = config.origin
    now = dt.datetime.now(dt.UTC)
    return [
        *origin.warnings,
        *origin.unset,
        *change_warnings(config),
        *unseen_acknowledgements(origin.tree, config.cfa),
        *unreachable_destinations(origin.tree, config.cfa),
        *holiday_warnings(origin.tree, config.slas, now.year),
        *ended_contracts(origin.tree, config.cfa, now),
        *hidden_modules(config.canary.checks),
    ]


def _reload_command(file: Path | None, state_dir: Path | None) -> str:
    words = ["fivenines", "config", "reload"]
    if file:
        words += ["--config", str(file)]
    if state_dir:
        words += ["--state-dir", str(state_dir)]
    return shlex.join(words)


def _is_wired_by_hand(config: Config) -> bool:
    """Return whether the file says where components find each other, which ``up`` does not need."""
    return (
        "collectors" in config.canary.model_fields_set
        or "collector" in config.cfa.model_fields_set
        or "cfa" in config.console.model_fields_set
    )
