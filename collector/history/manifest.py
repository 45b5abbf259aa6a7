"""The manifest format: a checksummed list of the history's Parquet files for one hour or day (pure).

A ledger's manifests are numbered, and each holds the digest of the previous one. This hash chain reveals any manifest
that was changed, removed or inserted.
"""

import hashlib
from typing import Self

import msgspec

from collector.history import layout
from fivenines_core.model.time_units import DAY_SECONDS

FORMAT = 1


class ManifestError(ValueError):
    """The data is not a manifest, or does not match its digest."""


class SealedVersion(msgspec.Struct, frozen=True, forbid_unknown_fields=True, array_like=True):
    """One version of a five-minute interval that the files contain.

    Version 1 is made when the interval is finalised (*sealed*), and each correction makes another; ``cause`` says why.
    ``rows`` is the row count over all zones, which is 0 for an interval without data.
    """

    start: int
    version: int
    sealed_at: float
    cause: str
    rows: int


class ManifestFile(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """One file in a manifest: relative path, kind (``intervals`` or a roll-up), size, SHA-256, rows and column sums."""

    path: str
    kind: str
    bytes: int
    sha256: str
    rows: int
    sums: dict[str, int]


class Manifest(msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The list of files (``parts``) written for an hour or a day, and the interval versions that they hold.

    ``number`` counts the manifests of that span and ``serial`` all manifests of the ledger, both from 1. ``previous``
    is the digest of the preceding manifest.
    """

    format: int = FORMAT
    ledger: str
    serial: int
    previous: str
    start: int
    seconds: int
    number: int
    written_at: float
    versions: tuple[SealedVersion, ...]
    parts: tuple[ManifestFile, ...]
    digest: str = ""

    @property
    def path(self) -> str:
        """The path under which it belongs in the history."""
        build_path = layout.day_manifest_path if self.seconds == DAY_SECONDS else layout.hour_manifest_path
        return build_path(self.start, self.ledger, self.number)

    def with_digest(self) -> Self:
        """Return a copy with its digest set, computed after a JSON round trip that turns integer times into floats."""
        decoded = msgspec.json.decode(msgspec.json.encode(self), type=type(self))
        return msgspec.structs.replace(decoded, digest=decoded._digest())

    def _digest(self) -> str:
        return hashlib.sha256(msgspec.json.encode(msgspec.structs.replace(self, digest=""))).hexdigest()

    def encode(self) -> bytes:
        """Encode the manifest as stored: indented JSON."""
        return msgspec.json.format(msgspec.json.encode(self), indent=1) + b"\n"

    def files_of_kind(self, kind: str) -> list[ManifestFile]:
        """Return the manifest's files of one kind."""
        return [file for file in self.parts if file.kind == kind]


_DECODER = msgspec.json.Decoder(Manifest)


def decode(data: bytes) -> Manifest:
    """Decode a stored manifest and verify its digest; raises :class:`ManifestError`."""
    try:
        manifest = _DECODER.decode(data)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise ManifestError(f"not a manifest: {error}") from error
    if manifest.format != FORMAT:
        raise ManifestError(f"it has format {manifest.format}, but this release reads format {FORMAT}")
    if manifest._digest() != manifest.digest:
        raise ManifestError("its digest is not that of its content")
    return manifest
