"""The commands ``fivenines backup`` and ``fivenines restore`` (shell)."""

import contextlib
import os
import tempfile
from collections.abc import Iterator
from dataclasses import asdict, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated, Any

import typer

from collector.gateway.folder import GatewayFolder
from fivenines.backup.create import create_backup
from fivenines.backup.layout import Layout, find_config_files, find_layout
from fivenines.backup.manifest import GATEWAY, STATE, BackupError, InvalidArchive
from fivenines.backup.restore import PartlyRestored, Restored, restore_state, stopped
from fivenines.backup.restore_config import ConfigRestore
from fivenines.backup.scratch import format_size, scratch_folder
from fivenines.backup.storage import Storage, find_newest, open_storage, split_location
from fivenines.backup.verify import Verified, unpack_and_verify
from fivenines.commands.setup import restore_summary
from fivenines.commands.shared.config_options import StateDirOption
from fivenines.commands.shared.options import ConfigOption, load_config_or_exit, print_warnings
from fivenines.commands.shared.output import FINDING, JsonOption, fail, print_json
from fivenines.commands.shared.progress import progress_bar, spinner
from fivenines.config import Config, ConfigError, default_file, load
from fivenines.config.backup import BackupConfig, checked_location
from fivenines.config.origin import Purpose
from fivenines.embedded.config_files import destination_problems
from fivenines.embedded.resolved import FOR_COMMANDS, RESOLVED, saved_settings
from fivenines.embedded.saved_variables import saved_variables
from fivenines_core.io.default_paths import DEFAULT_FILES, DEFAULT_STATE_DIR
from fivenines_core.model.listening import ListenAddress
from fivenines_core.model.masking import without_secrets
from fivenines_core.model.plain_text import one_line

# Loading the file for this purpose requires the variables of the section ``backup`` (the "schedule"). Those that this
# shell lacks are taken from the values that ``up`` saved.
_FOR_SCHEDULE = Purpose(("backup",), saved_variables)

FileArgument = Annotated[
    str | None,
    typer.Argument(metavar="[FILE]", help="A file, a folder or an s3:// URL. Default: backup.to.", show_default=False),
]
EndpointOption = Annotated[
    str | None, typer.Option("--endpoint-url", help="The S3 endpoint of a bucket that is not at AWS.")
]
BucketRegionOption = Annotated[str | None, typer.Option("--region", help="The bucket's region. Default: looked up.")]


def backup(
    file: FileArgument = None,
    verify: Annotated[bool, typer.Option("--verify", help="Only check an existing backup.")] = False,
    endpoint_url: EndpointOption = None,
    region: BucketRegionOption = None,
    config: ConfigOption = None,
    state_dir: StateDirOption = None,
    as_json: JsonOption = False,
) -> None:
    """Save the state and the configuration in one verified archive, also while fivenines runs.

    The archive holds secrets. In a folder it gets a generated name. Exit status 1 if the ledger has faults, or if
    --verify finds the archive damaged.

    Example: fivenines backup /var/backups/fivenines.tar.gz

    Example: fivenines backup --verify s3://backups/fivenines/
    """
    with _explaining_errors("backup"):
        if verify:
            storage, name = _open(file, _configured_schedule(config), endpoint_url, region)
            with _unpacked(storage, name, Path(tempfile.gettempdir())) as (address, _, verified):
                result = _describe(address, verified)
            summary = f"{address} is intact: {_contents(verified)}."
        else:
            loaded = load_config_or_exit(config, state_dir, FOR_COMMANDS if file else _FOR_SCHEDULE)
            storage, name = _open(file, loaded.backup, endpoint_url, region)
            layout = find_layout(loaded, run_by_up=state_dir is not None or (loaded.state_dir / RESOLVED).exists())
            created = create_backup(layout, find_config_files(loaded), storage, name, steps=progress_bar)
            address, verified = storage.address(created.name), created.verified
            result = _describe(address, verified) | {"archive_bytes": created.size}
            summary = f"Wrote and verified {address} ({format_size(created.size)}). It holds secrets: keep it private."
    _report(result, [summary], as_json=as_json)
    if verified.findings:
        raise typer.Exit(FINDING)


def restore(
    file: FileArgument = None,
    force: Annotated[bool, typer.Option("--force", help="Set existing state aside, and restore.")] = False,
    endpoint_url: EndpointOption = None,
    region: BucketRegionOption = None,
    config: ConfigOption = None,
    state_dir: StateDirOption = None,
    as_json: JsonOption = False,
) -> None:
    """Verify a backup and restore it here. fivenines must be stopped.

    From a folder, the newest backup is taken. An existing configuration file is never replaced. What the existing state
    has revoked or sent stays so. Exit status 1 if the archive is damaged.

    Example: fivenines restore /var/backups/fivenines.tar.gz

    Example: fivenines restore s3://backups/fivenines/ --force
    """
    with _explaining_errors("restore"):
        storage, name = _open(file, _configured_schedule(config), endpoint_url, region)
        parent = _restore_scratch_parent(config, state_dir)
        with _unpacked(storage, name, parent) as (address, unpacked, verified), spinner("restoring"):
            layout, restored, notes = _restore(unpacked, verified, config, state_dir, force=force)
    lines = [f"Restored {address} to {layout.state_dir}: {_contents(verified)}."]
    if restored.set_aside:
        lines.append(f"The former state is in {restored.set_aside}; delete it once all is well.")
    lines += restore_summary.summary(restored)
    given = {"--config": config, "--state-dir": state_dir, "--listen": _former_listen_option(layout)}
    options = "".join(f" {name} {value}" for name, value in given.items() if value)
    if layout.run_by_up:
        lines.append(f"Make sure that the original is stopped, then run: fivenines up{options}")
    else:
        lines.append("Make sure that the original is stopped, then start this machine's components.")
    result = _describe(address, verified) | {"state_dir": layout.state_dir, "set_aside": restored.set_aside}
    result["notes"] = notes
    result["users"] = [{"name": user, "role": role} for user, role in restored.roles_by_user.items()]
    result["subscribers"] = restored.subscriber_count
    result["kept"] = asdict(restored.kept)
    result["cancelled_statements"] = restored.cancelled_count
    _report(result, lines, as_json=as_json)


def _restore(
    unpacked: Path, verified: Verified, path: Path | None, state_dir: Path | None, *, force: bool
) -> tuple[Layout, Restored, list[str]]:
    """Restore the configuration and the state. Return where the state went, what was restored, and warnings.

    The missing configuration files come first, because they say where the state belongs.
    """
    manifest = verified.manifest
    main = path or default_file() or DEFAULT_FILES[0]
    files = ConfigRestore(manifest, unpacked, main)
    try:
        files.create_missing()
        # Variables that this machine lacks are taken from the values in the backup.
        purpose = Purpose(
            needs=(), saved_variables=lambda _state_dir: saved_variables(unpacked / STATE), reads_locations=False
        )
        config = load(main, purpose) if main.exists() else Config()
        if state_dir is not None:  # ``with_state_dir`` would read the locations there
            config = config.model_copy(update={"state_dir": state_dir})
        layout = find_layout(config, run_by_up=manifest.run_by_up or state_dir is not None)
        with stopped(layout):
            restored = restore_state(unpacked, layout, manifest.created_at, force=force)
    except ConfigError as error:
        lines = ["the configuration cannot be read, so no state was restored; fix it and try again.", str(error)]
        lines += [f"{created} was created from the backup" for created in files.created]
        lines += files.save_unused(_restore_scratch_parent(path, state_dir))
        raise BackupError("\n".join(lines)) from error
    except PartlyRestored:
        raise  # the created files stay with the state that they describe
    except BackupError, OSError:
        files.remove_created()
        raise
    if tokens_dir := config.gateway.tokens_dir:  # a token's file would declare its location anew
        files.take_back([tokens_dir / name for name in restored.kept.revoked_locations])
    not_kept = restore_summary.not_kept(restored.kept)
    notes = [*restored.notes, *not_kept, *files.save_unused(layout.state_dir), *_missing_here(config)]
    if main not in files.created:
        # Beside an existing configuration, a file may have been deleted on purpose, such as a revoked token.
        notes += [f"{file} was missing and is back; delete it if you had removed it" for file in files.created]
    return layout, restored, notes


def _former_listen_option(layout: Layout) -> ListenAddress | None:
    """Return the ``--listen`` address that the gateway last had, or None if ``gateway.listen`` makes that needless."""
    is_configured = saved_settings(layout.state_dir).get("gateway", {}).get("listen")
    return None if is_configured else GatewayFolder(layout.folders[GATEWAY]).last_address()


def _missing_here(config: Config) -> Iterator[str]:
    """Yield what the restored configuration needs and this machine lacks. No check is run, and nothing is sent."""
    yield from (f"a destination cannot be used: {problem}" for problem in destination_problems(config))
    yield from config.origin.unset
    if names := sorted(config.origin.variables.keys() - os.environ.keys()):
        yield f"set these variables before you start fivenines: {', '.join(names)}"


def _configured(path: Path | None) -> Config | None:
    """Return the configuration here if it is valid; checking or restoring a backup needs none."""
    try:
        return load(path, replace(_FOR_SCHEDULE, reads_locations=False))
    except ConfigError:
        return None


def _configured_schedule(path: Path | None) -> BackupConfig | None:
    config = _configured(path)
    return config.backup if config else None


def _restore_scratch_parent(path: Path | None, state_dir: Path | None) -> Path:
    """Return the nearest existing folder on the state's disk, from where files can be renamed into place."""
    config = _configured(path)
    folder = (state_dir or (config.state_dir if config else DEFAULT_STATE_DIR)).absolute()
    return next(parent for parent in (folder, *folder.parents) if parent.exists())


def _open(
    file: str | None, schedule: BackupConfig | None, endpoint_url: str | None, region: str | None
) -> tuple[Storage, str | None]:
    """Return the storage and the file's name in it, or None for the name if only a folder is given.

    ``schedule`` is the section ``backup`` of the configuration. Its ``to`` is the default for ``file``. Its endpoint
    and region are the defaults for those options, but only if the storage is in the same bucket as ``to``.
    """
    if file is not None:
        folder, name = split_location(checked_location(file))
    elif schedule:
        folder, name = schedule.to, None
    else:
        raise BackupError("name a file, a folder or an s3:// URL, or set backup.to in fivenines.yaml")
    if schedule and _bucket_of(folder) == _bucket_of(schedule.to):
        endpoint_url, region = endpoint_url or schedule.endpoint_url, region or schedule.region
    return open_storage(folder, endpoint_url, region), name


def _bucket_of(location: str) -> str:
    """Return ``s3://BUCKET`` for ``s3://BUCKET/PREFIX``."""
    return "/".join(location.split("/")[:3])


@contextlib.contextmanager
def _unpacked(storage: Storage, name: str | None, parent: Path) -> Iterator[tuple[str, Path, Verified]]:
    """Yield the backup's address, the temporary folder with its files, and the result of its verification."""
    name = name or find_newest(storage)
    address = storage.address(name)
    with scratch_folder(parent) as scratch:
        try:
            with spinner("downloading the archive"):
                archive = storage.fetch(name, scratch)
            verified = unpack_and_verify(archive, scratch / "files", progress_bar)
        except FileNotFoundError as error:
            raise BackupError(f"{address} does not exist") from error
        except InvalidArchive as error:
            raise InvalidArchive(f"{address} cannot be used: {one_line(str(error))}") from error
        yield address, scratch / "files", verified


@contextlib.contextmanager
def _explaining_errors(command: str) -> Iterator[None]:
    try:
        yield
    except InvalidArchive as error:
        fail(f"fivenines {command}: {error}", FINDING)
    except (BackupError, OSError, ValueError) as error:
        message = f"{error.filename}: {error.strerror}" if isinstance(error, OSError) and error.filename else str(error)
        fail(f"fivenines {command}: {without_secrets(message)}")


def _contents(verified: Verified) -> str:
    manifest = verified.manifest
    taken = datetime.fromtimestamp(manifest.created_at, UTC)
    return f"{len(manifest.files):,} files, {format_size(manifest.size)}, taken {taken:%Y-%m-%d %H:%M:%S} UTC"


def _describe(address: str, verified: Verified) -> dict[str, Any]:
    manifest = verified.manifest
    return {
        "file": address,
        "created_at": manifest.created_at,
        "release": manifest.release,
        "files": len(manifest.files),
        "unpacked_bytes": manifest.size,
        "left_out": manifest.left_out,
        "findings": verified.findings,
    }


def _report(result: dict[str, Any], lines: list[str], *, as_json: bool) -> None:
    warnings = [f"not in the backup: {note}" for note in result["left_out"]]
    warnings += [f"the ledger has a fault: {finding}" for finding in result["findings"]]
    print_warnings(map(one_line, [*warnings, *result.get("notes", ())]))
    if as_json:
        print_json(result)
    else:
        typer.echo("\n".join(lines))
