"""Read and change workbooks, and have LibreOffice calculate them."""

import io
import re
import subprocess
import xml.etree.ElementTree as ET
import zipfile

from tests.dashboards.peers import program


def cells_of(content):
    """Return the stored value of each cell that has one, by sheet and address."""
    with zipfile.ZipFile(io.BytesIO(content)) as files:
        parts = {name: ET.fromstring(files.read(name)) for name in files.namelist()}
    shared = ["".join(each.itertext()) for each in parts.get("xl/sharedStrings.xml", ())]
    sheets = {}
    for number, sheet in enumerate(parts["xl/workbook.xml"].iterfind(".//{*}sheet"), 1):
        cells = parts[f"xl/worksheets/sheet{number}.xml"].iterfind(".//{*}c")
        values = {cell.get("r"): _value_of(cell, shared) for cell in cells}
        sheets[sheet.get("name")] = {address: value for address, value in values.items() if value != ""}
    return sheets


def _value_of(cell, shared):
    kind = cell.get("t", "n")
    text = cell.findtext("{*}v", "")
    if kind == "inlineStr":
        return "".join(cell.itertext())
    if kind == "s":
        return shared[int(text)]
    return float(text) if text and kind == "n" else text


def with_number(content, sheet_number, address, number):
    """Return the workbook after somebody has typed a number into a cell."""
    cell = f'<c r="{address}"><v>{number}</v></c>'
    return _replaced(content, f"sheet{sheet_number}.xml", f'<c r="{address}".*?</c>', cell)


def _replaced(content, suffix, pattern, replacement):
    changed = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(content)) as source, zipfile.ZipFile(changed, "w") as target:
        for name in source.namelist():
            text = source.read(name).decode()
            target.writestr(name, re.sub(pattern, replacement, text) if name.endswith(suffix) else text)
    return changed.getvalue()


def recalculated(workbooks, folder):
    """Return the cells of each named workbook. Its stored results are removed first, so that none can be reused."""
    paths = {name: folder / f"{number}.xlsx" for number, name in enumerate(workbooks)}
    for name, path in paths.items():
        path.write_bytes(_replaced(workbooks[name], ".xml", "</f><v>[^<]*</v>", "</f>"))
    office = [program("soffice"), f"-env:UserInstallation={folder.as_uri()}/profile", "--headless"]
    command = [*office, "--convert-to", "xlsx", "--outdir", folder / "calculated", *paths.values()]
    subprocess.run(command, check=True, timeout=300, capture_output=True)
    return {name: cells_of((folder / "calculated" / path.name).read_bytes()) for name, path in paths.items()}
