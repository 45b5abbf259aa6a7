"""Check the files, addresses, regular expressions and libraries that a configuration needs (shell).

``fivenines config check`` and reloads run these checks. They use no network.
"""

from collections.abc import Collection, Iterable, Iterator
from functools import cached_property
from pathlib import Path

from pydantic import BaseModel

from canary.running.usable_checks import setup_problem
from cfa.api.ping_tokens import token_problems
from cfa.config import CfaConfig
from fivenines.config import Config
from fivenines.config.check_locations import check_locations
from fivenines.config.setting_checks import check_file, check_form
from fivenines.config.shorthand import Watched
from fivenines.config.variable_needs import is_stand_in
from fivenines_core.io.certificates import UnusableFile
from fivenines_core.io.nats_access import require_packages
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.io.yaml_values import expand_home
from fivenines_core.model.masking import without_login_and_query, without_secrets
from fivenines_core.model.settings import NeededBy, Setting, fields_with, walk
lazy from cfa.delivery.destinations.by_apprise import url_problem

# These settings are copied into the components' sections, and are checked there.
_COPIED_INTO_SECTIONS = (*Watched.model_fields, "supplier", "customer_mail")
SECTIONS = tuple(
    name
    for name, field in Config.model_fields.items()
    if name not in (*_COPIED_INTO_SECTIONS, "unfilled") and isinstance(field.default, BaseModel)
)
_STATUS_PAGES_SECTION = "console"
"""The status pages count as the console's, because it reads their logos."""
_ENDPOINT_KEYS = ("canary.endpoints.", "canary.secret_access_key_file", "canary.ca_file")
_DESTINATION_KEYS = tuple(f"cfa.{name}." for name in fields_with(CfaConfig, NeededBy.NOTIFICATIONS))


def find_problems(config: Config, files_of: Collection[str], *, permissions: bool = True) -> Iterator[str]:
    """Yield ``file:line: key: problem`` for each problem.

    Files that the settings name are read only for the sections in ``files_of``. With ``permissions``, it is also a
    problem if this process lacks a permission that a check needs.
    """
    problems = list(_setting_problems(config, _settings_of(config, SECTIONS), files_of))
    yield from (problem for _, problem in problems)
    yield from _jetstream_problems(config, files_of)
    reported_entries = {_entry_of(key) for key, _ in problems}
    if "canary" in files_of:
        yield from check_problems(config, skip=reported_entries, permissions=permissions)
    if "cfa" in files_of:
        yield from _apprise_problems(config, skip=reported_entries)
        for name, problem in token_problems(config.cfa.jobs).items():
            if all(key != f"cfa.jobs.{name}.token_file" for key, _ in problems):
                is_shorthand = name in config.services
                yield _at(config, ("services", name, "heartbeat") if is_shorthand else ("cfa", "jobs", name), problem)


def check_problems(config: Config, skip: Collection[str] = (), *, permissions: bool = False) -> Iterator[str]:
    """Yield a line for each check that this machine is to run and cannot.

    ``skip`` names the checks to leave out, by keys such as ``canary.checks.0``.
    """
    locations, skipped = check_locations(config.origin.tree), {*skip, *_probed_elsewhere(config)}
    for index, (check, location) in enumerate(zip(config.canary.checks, locations, strict=False)):
        if f"canary.checks.{index}" not in skipped and (problem := setup_problem(check, permissions=permissions)):
            yield _at(config, location, problem)


def endpoint_problems(config: Config) -> list[str]:
    """Return a line for each unusable file of a DynamoDB endpoint."""
    settings = (setting for setting in _settings_of(config, ["canary"]) if setting.key.startswith(_ENDPOINT_KEYS))
    problems = _setting_problems(config, settings, files_of=["canary"])
    return list(dict.fromkeys(problem for _, problem in problems))


def destination_problems(config: Config) -> list[str]:
    """Return a line for each file, address or library that keeps a notification from being sent. Nothing is sent."""
    settings = (setting for setting in _settings_of(config, ["cfa"]) if setting.key.startswith(_DESTINATION_KEYS))
    problems = dict(_setting_problems(config, settings, files_of=["cfa"]))
    skip = {_entry_of(key) for key in problems}
    return list(dict.fromkeys((*problems.values(), *_apprise_problems(config, skip))))


def malformed_settings(config: Config) -> list[str]:
    """Return a line for each malformed address or pattern. Endpoints and destinations have their own functions."""
    checked_apart = _ENDPOINT_KEYS + _DESTINATION_KEYS
    settings = (setting for setting in _settings_of(config, SECTIONS) if not setting.key.startswith(checked_apart))
    problems = _setting_problems(config, settings, files_of=())
    return list(dict.fromkeys(problem for _, problem in problems))


def _jetstream_problems(config: Config, sections: Collection[str]) -> Iterator[str]:
    """Yield a line for each of these sections that uses JetStream, if this machine lacks its extra."""
    for section, access in (("canary", config.canary.jetstream), ("collector", config.collector.jetstream)):
        if access is not None and section in sections:
            try:
                require_packages(access, "JetStream")
            except ValueError as error:
                yield _at(config, (section, "jetstream"), str(error))


def _apprise_problems(config: Config, skip: Collection[str]) -> Iterator[str]:
    """Yield what Apprise objects to. Only the library knows which URLs are valid."""
    for index, destination in enumerate(config.cfa.destinations):
        written = str(destination.url_file or destination.url)
        if destination.kind != "apprise" or f"cfa.destinations.{index}" in skip or is_stand_in(written):
            continue
        if problem := url_problem(destination):
            places = (path for path, leaf in config.origin.tree.leaves() if Path(leaf.text()) == Path(written))
            yield _at(config, next(places, ("notify",)), problem)


def place_of(config: Config, key: str) -> str:
    """Return ``file:line`` of a dotted key, or of the nearest key above it that is written."""
    _, node, line = locate(tuple(key.split(".")), config.origin.tree)
    return f"{node.file}:{line}"


def without_place(problem: str) -> str:
    """Return a problem without its file, line and key, which an edit elsewhere may change."""
    return problem.split(": ", 2)[-1]


def _at(config: Config, location: KeyPath, problem: str) -> str:
    path, node, line = locate(location, config.origin.tree)
    return f"{node.file}:{line}: {'.'.join(map(str, path))}: {problem}"


class _WrittenValues:
    """Finds the line of a setting by its value, because the shorthand writes it under another key."""

    def __init__(self, tree: Node) -> None:
        self._tree = tree

    def place(self, key: str, value: str | Path) -> str:
        """Return ``file:line: key`` of the place where a setting's value is written."""
        # A value that is written nowhere, such as a default, is reported under ``key`` at the top of the file.
        nodes = self._nodes_by_value.get(self._comparable(str(value)), {key: self._tree})
        written_key = key if key in nodes else next(iter(nodes))
        node = nodes[written_key]
        return f"{node.file}:{node.line}: {written_key}"

    @cached_property
    def _nodes_by_value(self) -> dict[Path, dict[str, Node]]:
        """For each value in the file, the nodes that have it, by their dotted keys."""
        nodes: dict[Path, dict[str, Node]] = {}
        for keys, leaf in self._tree.leaves():
            nodes.setdefault(self._comparable(leaf.text()), {})[".".join(map(str, keys))] = leaf
        return nodes

    @staticmethod
    def _comparable(text: str) -> Path:
        """Return a form of a value that is the same in the file and in the validated settings."""
        # On the way into the settings, ``~`` is expanded, a path such as ./a is normalised, and a mail server's URL
        # loses its login and its query. The same is done here to every value, even if it is no path.
        return Path(expand_home(without_login_and_query(text)))


def _setting_problems(
    config: Config, settings: Iterable[Setting], files_of: Collection[str]
) -> Iterator[tuple[str, str]]:
    """Yield the full key and the message of each of ``settings`` that is malformed or names an unusable file.

    Files are read only for the sections in ``files_of``, and not for a check that only other machines run.
    """
    written = _WrittenValues(config.origin.tree)
    elsewhere = _probed_elsewhere(config)
    for setting in settings:
        key, _, name, value = setting
        # An unset variable was replaced by a dummy value, which there is no point in checking.
        is_unknown = config.origin.unset and is_stand_in(str(value))
        is_local = _section_of(key) in files_of and _entry_of(key) not in elsewhere
        try:
            if isinstance(value, str) and not is_unknown:
                check_form(setting, value)
            if is_local and not (is_unknown or _is_generated_later(value, config)):
                check_file(setting)
        except UnusableFile as error:
            # The fault may lie in a neighbouring setting, such as the key of this certificate.
            place = written.place(key.replace(name, error.setting), error.file)
            yield key, without_secrets(f"{place}: {error.file} {error.problem}")
        except (OSError, ValueError) as error:
            yield key, without_secrets(f"{written.place(key, value)}: {error}")


def _settings_of(config: Config, sections: Iterable[str]) -> Iterator[Setting]:
    """Yield the settings of these sections."""
    for section in sections:
        yield from walk(getattr(config, section), section)
        if section == _STATUS_PAGES_SECTION:
            for name, page in config.status_pages.items():
                yield from walk(page, f"status_pages.{name}")


def _entry_of(key: str) -> str:
    """Return the key of the list entry that has a setting: ``canary.checks.0`` for ``canary.checks.0.ca_file``."""
    return ".".join(key.split(".")[:3])


def _section_of(key: str) -> str:
    first = key.partition(".")[0]
    return _STATUS_PAGES_SECTION if first == "status_pages" else first


def _probed_elsewhere(config: Config) -> set[str]:
    """Return the keys, such as ``canary.checks.0``, of the checks and endpoints that only other machines probe."""
    return {
        f"canary.{key}.{index}"
        for key in ("checks", "endpoints")
        for index, target in enumerate(getattr(config.canary, key))
        if not any(map(target.runs_at, config.own_zones))
    }


def _is_generated_later(value: str | Path, config: Config) -> bool:
    """Return True for a secret or certificate that ``fivenines up`` has yet to generate."""
    folders = (config.state_dir / "secrets", config.state_dir / "certificates")
    return isinstance(value, Path) and value.parent in folders and not value.parent.exists()
