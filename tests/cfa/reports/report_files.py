"""Reading a report's files as text."""

import subprocess
import zipfile
from pathlib import Path

import pyarrow.parquet as pq

from tests.dashboards.peers import program


def text_of(path: Path) -> str:
    """Return a file's text, with ordinary spaces in its values."""
    return _content_of(path).replace("\N{NO-BREAK SPACE}", " ")


def _content_of(path: Path) -> str:
    if path.suffix == ".pdf":
        return subprocess.check_output([program("pdftotext"), "-layout", path, "-"]).decode()
    if path.suffix == ".xlsx":
        with zipfile.ZipFile(path) as workbook:
            return "".join(workbook.read(name).decode() for name in workbook.namelist()).replace(
                "_xlnm._FilterDatabase", ""
            )
    return str(pq.read_table(path).to_pylist()) if path.suffix == ".parquet" else path.read_text("utf-8-sig")
