"""A finished report on disk: a folder with its files and a description of them (shell)."""

from pathlib import Path

import msgspec

DESCRIPTION, MAIL_TEXT, MAIL_HTML = "edition.json", "mail.txt", "mail.html"


class Edition(msgspec.Struct, frozen=True, kw_only=True):
    """An entry of ``GET /v1/reports``."""

    period: str
    made_at: float
    headline: str
    files: list[str]


def edition_in(folder: Path) -> Edition | None:
    """None unless the report is whole: its description is written last."""
    try:
        found = msgspec.json.decode((folder / DESCRIPTION).read_bytes(), type=Edition)
    except (OSError, msgspec.DecodeError):
        return None
    return found if all((folder / name).is_file() for name in (*found.files, MAIL_TEXT, MAIL_HTML)) else None


def editions(root: Path) -> list[Edition]:
    """All below ``root``, newest first."""
    return [found for folder in sorted(root.glob("*"), reverse=True) if (found := edition_in(folder))]


def media_type(name: str) -> str:
    """Of one of the files; a slim machine has no table of media types."""
    return {
        ".html": "text/html",
        ".csv": "text/csv",
        ".json": "application/json",
        ".pdf": "application/pdf",
        ".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
        ".parquet": "application/vnd.apache.parquet",
    }[Path(name).suffix]
