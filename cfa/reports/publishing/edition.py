"""Find finished reports on disk, and delete old ones (shell).

An edition is one period's report: a folder with the report's files, the mail bodies and ``edition.json``, which
describes them.
"""

import shutil
from pathlib import Path

import msgspec

from cfa.reports.model.period import Period

DESCRIPTION_FILE, MAIL_TEXT, MAIL_HTML = "edition.json", "mail.txt", "mail.html"
MAIL_SUBJECT = "subject.txt"
"""A customer's statement has no such file. Without it, the subject is made from the description."""
KEPT_WEEKS, KEPT_MONTHS, KEPT_QUARTERS = 57, 13, 5
"""As many as the 400 days for which the counts and incidents are kept."""


class Edition(msgspec.Struct, frozen=True, kw_only=True):
    """The description of one finished report; also an entry of ``GET /v1/reports``."""

    period: str
    made_at: float
    headline: str
    files: list[str]
    key: str = ""
    title: str = ""
    services: list[str] = []
    public: bool = False
    reply_to: str = ""


def edition_name(period: str, key: str) -> str:
    """Return the name of an edition's folder, which is also in the name of each of its files."""
    if not key:
        return period
    is_year = period.isdigit()
    # Without the word, the yearly report with the title "11 Freunde" would be taken for one of November, and deleted.
    return f"{period}-year-{key}" if is_year else f"{period}-{key}"


def read_edition(folder: Path) -> Edition | None:
    """Return the edition in ``folder``, or None if it is incomplete. The description file is written last."""
    try:
        edition = msgspec.json.decode((folder / DESCRIPTION_FILE).read_bytes(), type=Edition)
    except OSError, msgspec.DecodeError:
        return None
    return edition if all((folder / name).is_file() for name in (*edition.files, MAIL_TEXT, MAIL_HTML)) else None


def list_editions(root: Path) -> list[Edition]:
    """Return all complete editions under ``root``, newest first."""
    editions = [edition for folder in sorted(root.glob("*")) if (edition := read_edition(folder))]
    return sorted(editions, key=lambda edition: -Period.parse(edition.period).end)


def delete_old_editions(root: Path) -> None:
    """Delete the folders of all but the newest weeks, months and quarters, complete or not. Years are kept."""
    for form, kept in (("0000-W00", KEPT_WEEKS), ("0000-00", KEPT_MONTHS), ("0000-Q0", KEPT_QUARTERS)):
        pattern = form.replace("0", "[0-9]")
        # A folder's name is its period, which may be followed by the report's key. A key ends in 12 hex digits.
        folders = [*root.glob(pattern), *root.glob(f"{pattern}-*{'[0-9a-f]' * 12}")]
        old = tuple(sorted({folder.name[: len(form)] for folder in folders})[:-kept])
        for folder in folders:
            if folder.name.startswith(old):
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
