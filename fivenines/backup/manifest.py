"""The manifest of a backup: its format versions, and every file with its size and checksum (pure)."""

from collections.abc import Mapping

import msgspec

FORMAT = 1
CONFIG, OUTSIDE_CONFIG = "config", "config-outside"
STATE, SECRETS, GATEWAY, CANARY = "state", "secrets", "gateway", "canary"
ENGINE, COLLECTOR, HISTORY = "engine", "collector", "history"
SECTIONS = (CONFIG, OUTSIDE_CONFIG, STATE, SECRETS, GATEWAY, CANARY, ENGINE, COLLECTOR, HISTORY)
"""The top-level folders of an archive."""
MAIN_CONTENTS = {COLLECTOR: "the collector's ledger", ENGINE: "the alarm engine's state (incidents, uptime and users)"}
"""What a whole backup has. A separate component may see only one of them."""


class BackupError(Exception):
    """A backup or restore cannot go on. The message gives the cause and the remedy."""


class InvalidArchive(BackupError):
    """A file is not an intact backup that this version can read."""


class FileEntry(msgspec.Struct, frozen=True):
    """One file of the archive; ``path`` begins with its section."""

    path: str
    size: int
    sha256: str
    mode: int


class Manifest(msgspec.Struct, frozen=True, kw_only=True):
    """The description of one backup.

    ``formats`` has the versions of the stored data that the writing release uses. ``config_file`` is the name of the
    main file in the section ``config``. ``outside_config`` maps each name in ``config-outside`` to its original path.
    ``run_by_up`` is False if the components ran separately, with their folders as the file names them.
    ``remote_history`` is the bucket with the history, if it has one. ``left_out`` describes files that were not saved.
    """

    format: int = FORMAT
    release: str
    formats: dict[str, int]
    created_at: float
    run_by_up: bool
    config_file: str | None
    outside_config: dict[str, str] = {}
    remote_history: str | None = None
    left_out: list[str] = []
    files: list[FileEntry] = []

    @property
    def size(self) -> int:
        """The total bytes of the unpacked files."""
        return sum(entry.size for entry in self.files)


class _Header(msgspec.Struct):
    """The fields that are read first, so that a newer release's manifest is not mistaken for a damaged one."""

    format: int
    release: str
    formats: dict[str, int] = {}


def decode_manifest(data: bytes, known_formats: Mapping[str, int]) -> Manifest:
    """Parse and check a manifest. Raises :class:`InvalidArchive`."""
    try:
        header = msgspec.json.decode(data, type=_Header)
        has_newer_data = any(version > known_formats.get(name, 0) for name, version in header.formats.items())
        if header.format > FORMAT or has_newer_data:
            raise InvalidArchive(f"it was written by a newer fivenines ({header.release}); upgrade this one first")
        manifest = msgspec.json.decode(data, type=Manifest)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise InvalidArchive(f"its manifest is damaged ({error})") from error
    paths = [entry.path for entry in manifest.files]
    for path in paths:
        section, *names = path.split("/")
        if section not in SECTIONS or not names or "\0" in path or {"", ".", ".."}.intersection(names):
            raise InvalidArchive(f"it names the path {path!r}, which is outside the folders of a backup")
    config_paths = {f"{OUTSIDE_CONFIG}/{name}" for name in manifest.outside_config}
    if manifest.config_file:
        config_paths.add(f"{CONFIG}/{manifest.config_file}")
    has_duplicates = len(set(paths)) != len(paths)
    lacks_config = not config_paths.issubset(paths)
    if has_duplicates or lacks_config or any(file.size < 0 for file in manifest.files):
        raise InvalidArchive("its manifest contradicts itself")
    return manifest
