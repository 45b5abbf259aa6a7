"""Find finished reports on disk, and delete old ones (shell).

An edition is one period's report: a folder with the report's files, the mail bodies and ``edition.json``, which
describes them.
"""

import shutil
from pathlib import Path

import msgspec

DESCRIPTION_FILE, MAIL_TEXT, MAIL_HTML = "edition.json", "mail.txt", "mail.html"
KEPT_WEEKS = 57
"""As many as the 400 days for which the counts and incidents are kept."""


class Edition(msgspec.Struct, frozen=True, kw_only=True):
    """The description of one finished report; also an entry of ``GET /v1/reports``."""

    period: str
    made_at: float
    headline: str
    files: list[str]


def read_edition(folder: Path) -> Edition | None:
    """Return the edition in ``folder``, or None if it is incomplete. The description file is written last."""
    try:
        edition = msgspec.json.decode((folder / DESCRIPTION_FILE).read_bytes(), type=Edition)
    except (OSError, msgspec.DecodeError):
        return None
    return edition if all((folder / name).is_file() for name in (*edition.files, MAIL_TEXT, MAIL_HTML)) else None


def list_editions(root: Path) -> list[Edition]:
    """Return all complete editions under ``root``, newest first."""
    return [edition for folder in sorted(root.glob("*"), reverse=True) if (edition := read_edition(folder))]


def delete_old_editions(root: Path) -> None:
    """Delete all but the newest :data:`KEPT_WEEKS` folders of weeks, complete or not."""
    for folder in sorted(root.glob("[0-9][0-9][0-9][0-9]-W[0-9][0-9]"))[:-KEPT_WEEKS]:
        shutil.rmtree(folder, ignore_errors=True)


def media_type(name: str) -> str:
    """Return the media type of a report file. A minimal system may have no table of media types."""
    return {
        ".html": "text/html",
        ".csv": "text/csv",
        ".json": "application/json",
        ".pdf": "application/pdf",
        ".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet",
        ".parquet": "application/vnd.apache.parquet",
    }[Path(name).suffix]
