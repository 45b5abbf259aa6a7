"""Check the files, addresses, regular expressions and libraries that a configuration needs (shell).

``fivenines config check`` and reloads run these checks. They use no network.
"""

import re
import ssl
from collections.abc import Collection, Iterator
from pathlib import Path
from urllib.parse import urlsplit

from pydantic import BaseModel

from canary.kinds.kind import Kind, NotPermitted
from cfa.api.ping_tokens import token_problems
from cfa.delivery.destinations.by_apprise import MissingPackage, import_apprise
from dashboards.config.logo import read_logo
from fivenines.config import Config
from fivenines.config.check_locations import check_locations
from fivenines.config.shorthand import Watched
from fivenines.config.variable_needs import is_stand_in
from fivenines_core.io.certificates import UnusableFile, load_certificate, verifying_context
from fivenines_core.io.secret_file import read_secret, read_token
from fivenines_core.io.validation_errors import locate
from fivenines_core.io.yaml_node import KeyPath, Node
from fivenines_core.io.yaml_values import expand_home
from fivenines_core.model.masking import without_secrets

SECTIONS = tuple(
    name
    for name, field in Config.model_fields.items()
    if name not in (*Watched.model_fields, "unfilled") and isinstance(field.default, BaseModel)
)
_URLS = {"url", "endpoint_url", "console_url", "collector", "collectors", "more_ledgers", "feeds", "counters_feed", "cfa", "peer"}  # fmt: skip
_MAY_BE_PATHS = ("collector.history.", "cfa.destinations.", "canary.checks.")
_MULTILINE_SECRETS = {"url_file", "credentials_file", "nkey_file", "secret_file"}


def find_problems(config: Config, files_of: Collection[str], *, permissions: bool = True) -> Iterator[str]:
    """Yield ``file:line: key: problem`` for each problem.

    Files that the settings name are read only for the sections in ``files_of``.
    """
    problems = list(_setting_problems(config, files_of))
    yield from (problem for _, problem in problems)
    if "canary" in files_of:
        skip = {".".join(key.split(".")[:3]) for key, _ in problems}
        yield from check_problems(config, skip, permissions=permissions)
    if "cfa" in files_of:
        for name, problem in token_problems(config.cfa.jobs).items():
            if all(key != f"cfa.jobs.{name}.token_file" for key, _ in problems):
                is_shorthand = name in config.services
                yield _at(config, ("services", name, "heartbeat") if is_shorthand else ("cfa", "jobs", name), problem)


def check_problems(config: Config, skip: Collection[str] = (), *, permissions: bool = False) -> Iterator[str]:
    """Yield a line for each check that this machine is to run and cannot, unless ``skip`` has ``canary.checks.0``."""
    locations, skipped = check_locations(config.origin.tree), {*skip, *_probed_elsewhere(config)}
    for index, (check, location) in enumerate(zip(config.canary.checks, locations, strict=False)):
        if f"canary.checks.{index}" not in skipped and (problem := setup_problem(check, permissions=permissions)):
            yield _at(config, location, problem)


def place_of(config: Config, key: str) -> str:
    """Return ``file:line`` of a dotted key, or of the nearest key above it that is written."""
    _, node, line = locate(tuple(key.split(".")), config.origin.tree)
    return f"{node.file}:{line}"


def _at(config: Config, location: KeyPath, problem: str) -> str:
    path, node, line = locate(location, config.origin.tree)
    return f"{node.file}:{line}: {'.'.join(map(str, path))}: {problem}"


def setup_problem(check: Kind, *, permissions: bool = True) -> str:
    """Return the file, library or permission that the check lacks here, with the remedy; empty if it can run."""
    try:
        check.prepare()
    except (OSError, ValueError) as error:
        if permissions or not isinstance(error, NotPermitted):
            return without_secrets(str(error))
    return ""


def _setting_problems(config: Config, files_of: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield the full key and the message of each setting that is malformed or names an unusable file."""
    lines_by_value: dict[Path, dict[str, Node]] = {}
    for keys, leaf in config.origin.tree.leaves():
        lines_by_value.setdefault(Path(expand_home(leaf.text())), {})[".".join(map(str, keys))] = leaf
    elsewhere = _probed_elsewhere(config)
    for section in SECTIONS:
        for setting_key, model, name, value in _walk_settings(getattr(config, section), section):
            key, bad_value = setting_key, value
            try:
                if isinstance(value, str) and not (config.origin.unset and is_stand_in(value)):
                    _check_text(setting_key, name, value)
                is_local = section in files_of and ".".join(setting_key.split(".")[:3]) not in elsewhere
                if is_local and not _is_generated_later(value, config):
                    _check_local_file(model, name, value)
            except UnusableFile as error:
                key, bad_value, problem = (
                    setting_key.replace(name, error.setting),
                    error.file,
                    f"{error.file} {error.problem}",
                )
            except (MissingPackage, OSError, ValueError) as error:
                problem = str(error)
            else:
                continue
            lines = lines_by_value.get(Path(bad_value), {key: config.origin.tree})
            key = key if key in lines else next(iter(lines))  # it may be written under services or notify
            yield setting_key, without_secrets(f"{lines[key].file}:{lines[key].line}: {key}: {problem}")


def _probed_elsewhere(config: Config) -> set[str]:
    """Return the keys, such as ``canary.checks.0``, of the checks and endpoints that only other machines probe."""
    return {
        f"canary.{key}.{index}"
        for key in ("checks", "endpoints")
        for index, target in enumerate(getattr(config.canary, key))
        if not any(map(target.runs_at, config.own_zones))
    }


def _walk_settings(model: BaseModel, prefix: str) -> Iterator[tuple[str, BaseModel, str, str | Path]]:
    """Yield (full key, model, field name, value) for each string and path that is set."""
    for name, value in model:
        if name not in model.model_fields_set:
            continue
        entries = (
            dict(enumerate(value)) if isinstance(value, tuple) else value if isinstance(value, dict) else {"": value}
        )
        for index, entry in entries.items():
            key = f"{prefix}.{name}.{index}".removesuffix(".")
            if isinstance(entry, BaseModel):
                yield from _walk_settings(entry, key)
            elif isinstance(entry, str | Path):
                yield key, model, name, entry


def _is_generated_later(value: str | Path, config: Config) -> bool:
    """Return True for a secret or certificate that ``fivenines up`` has yet to generate."""
    folders = (config.state_dir / "secrets", config.state_dir / "certificates")
    return isinstance(value, Path) and value.parent in folders and not value.parent.exists()


def _check_text(key: str, name: str, text: str) -> None:
    """Raise ValueError if a setting that must be a URL, a host name or a regular expression is malformed."""
    if name in _URLS and text and (text.startswith(("http:", "https:")) or not key.startswith(_MAY_BE_PATHS)):
        if not _is_url(text):
            raise ValueError(f"write an address such as http://10.0.1.5:8081, not {text!r}")
    elif name.endswith("host") and re.search(r"[/@,\s]|^[^:]+:\d+$", text):
        raise ValueError(f"write a host's name or IP address alone, without scheme and port, not {text!r}")
    elif name == "table_groups":
        try:
            re.compile(text)
        except re.error as error:
            raise ValueError(f"not a regular expression: {error}") from error


def _is_url(text: str) -> bool:
    try:
        parts = urlsplit(text)
        port = parts.port
    except ValueError:
        return False
    return parts.scheme in ("http", "https") and bool(re.fullmatch(r"[^\s,;]+", parts.hostname or "")) and port != 0


def _check_local_file(model: BaseModel, name: str, value: str | Path) -> None:
    """Load a file or library the way its component will; raise MissingPackage, OSError or ValueError if that fails."""
    if name == "kind" and value == "apprise":
        import_apprise()
    if not isinstance(value, Path) or not name.endswith(("_file", "_files")):
        return
    if re.match(r"\w\w+:/", str(value)):
        raise ValueError("this is an address; write it into a file, and name that file")
    if name.endswith("ca_file"):
        verifying_context(value, name)
    elif name.endswith("certificate_file"):
        prefix = name.removesuffix("certificate_file")
        load_certificate(
            ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), value, getattr(model, f"{prefix}key_file") or value, prefix
        )
    elif name == "url_file" and getattr(model, "kind", None) != "apprise":
        if not _is_url(read_token(value)):
            raise ValueError(f"{value} holds no http:// or https:// address; write the address alone, without quotes")
    elif name == "status_logo_file":
        read_logo(value)
    elif name in _MULTILINE_SECRETS:
        read_secret(value)
    elif not hasattr(model, f"{name.removesuffix('key_file')}certificate_file"):  # a key is checked with its cert
        read_token(value)
