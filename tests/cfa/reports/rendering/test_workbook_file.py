"""A long table has the cells that XlsxWriter would write one by one."""

import datetime as dt
import io
import math
import random
import xml.etree.ElementTree as ET
import zipfile
from dataclasses import replace

import pytest
from xlsxwriter.utility import xl_col_to_name

from cfa.reports.rendering import sheets
from cfa.reports.rendering.sheets import SheetColumn, write_xlsx, xlsx_bytes
from cfa.reports.rendering.workbook import workbook_bytes
from cfa.reports.rendering.workbook_cells import Formula
from cfa.reports.rendering.workbook_file import WorkbookFile, write_text
from fivenines_core.model.contracts import Counting
from tests.cfa.reports.sample_contracts import BY_MINUTES, down_in, excluded, report_under, sla
from tests.cfa.reports.spreadsheets import cells_of, recalculated

TEXTS = [
    *("", " ", " a", "a\n", "a\tb", "a\r\nb", "=1+1", "{=1+1}", "{cost}", "007", "TRUE", "#NUM!", "http://a.example"),
    *("<r>&</r>", "</t></is></c></row></sheetData>", "]]>", "&amp;", "'\"", '<row r="2"', "𠮷", "\N{NO-BREAK SPACE}"),
    *("\x00", "\x01\x02", "\x1f", "\x7f\x85", "\ufffe\uffff", "_x0041_", "_x41_"),
]
VALUES = {
    str: [*TEXTS, "x" * 40_000, "𠮷" * 20_000],
    bool: [True, False],
    int: [0, 1, -1, 10**15 + 1, 2**70],
    float: [0.0, 1.0, 1, 0.1 + 0.2, -1 / 3, 1e-300, 1e300, math.nan, math.inf, -math.inf],
    dt.datetime: [dt.datetime.fromtimestamp(at, dt.UTC) for at in (0, 1_800_000_000, 1_800_000_001.234567, 2**32)],
}


def write_cell_by_cell(_file, sheet, first_row, columns):
    """Do what ``end_with_rows`` does, with XlsxWriter alone."""
    for row, cells in enumerate(zip(*(column.cells for column in columns), strict=True), first_row):
        addresses = {
            column.key + suffix: f"{xl_col_to_name(position)}{row + 1 + offset}"
            for position, column in enumerate(columns)
            for suffix, offset in (("", 0), ("_above", -1), ("_below", 1))
        }
        for position, (column, cell) in enumerate(zip(columns, cells, strict=True)):
            if isinstance(cell, Formula):
                sheet.write_formula(row, position, cell.text.format_map(addresses), column.formula_style, cell.value)
            elif isinstance(cell, str):
                write_text(sheet, row, position, cell, column.style)
            elif isinstance(cell, dt.datetime):
                sheet.write_datetime(row, position, cell.replace(tzinfo=None), column.style)
            elif cell is not None:
                sheet.write(row, position, cell, column.style)


def content_of(book):
    """Return each sheet's cells and other elements, with styles and shared texts in place of their numbers."""
    with zipfile.ZipFile(io.BytesIO(book)) as files:
        parts = {name: ET.fromstring(files.read(name)) for name in files.namelist()}
    styles = [_style_of(style, parts["xl/styles.xml"]) for style in parts["xl/styles.xml"].find("{*}cellXfs")]
    content = {"workbook": ET.tostring(parts["xl/workbook.xml"])}
    for name, sheet in parts.items():
        if name.startswith("xl/worksheets/"):
            for cell in sheet.iterfind(".//{*}c"):
                value = _typed_value_of(cell, parts["xl/sharedStrings.xml"])
                content[name, cell.get("r")] = (value, cell.findtext("{*}f"), styles[int(cell.get("s", "0"))])
            for column in sheet.iterfind(".//{*}col"):
                column.set("style", str(styles[int(column.get("style", "0"))]))
            content[name, "heights"] = {row.get("r"): row.get("ht") for row in sheet.iterfind(".//{*}row[@ht]")}
            sheet.find("{*}sheetData").clear()
            content[name] = ET.tostring(sheet)
    return content


def _style_of(style, styles):
    number = style.get("numFmtId")
    codes = {each.get("numFmtId"): each.get("formatCode") for each in styles.iterfind(".//{*}numFmt")}
    font = styles.find("{*}fonts")[int(style.get("fontId"))]
    fill = styles.find("{*}fills")[int(style.get("fillId"))]
    return codes.get(number, number), *map(ET.tostring, (font, fill, *style))


def _typed_value_of(cell, shared):
    kind = cell.get("t", "n")
    value = cell.findtext("{*}v")
    if kind in ("s", "inlineStr"):
        text = shared[int(value)] if kind == "s" else cell.find("{*}is")
        return "text", "".join(text.itertext()), any(each.attrib for each in text.iterfind(".//{*}t"))
    return kind, float(value) if value and kind == "n" else value


@pytest.fixture
def compare(monkeypatch):
    def compare(write):
        content = content_of(write())
        with monkeypatch.context() as patch:
            patch.setattr(WorkbookFile, "end_with_rows", write_cell_by_cell)
            assert content == content_of(write())

    return compare


@pytest.mark.parametrize(("seed", "rows"), list(enumerate([0, 1, 2, 12, 101])))
def test_odd_values_of_every_kind(compare, seed, rows):
    dice = random.Random(seed)
    columns = []
    for number, kind in enumerate(dice.choices(list(VALUES), k=30)):
        columns.append(SheetColumn(f"column_{number}", kind, dice.choices([None, *VALUES[kind]], k=rows)))
    columns.append(SheetColumn("last", float, [dice.lognormvariate(0, 20) for _ in range(rows)]))
    compare(lambda: xlsx_bytes("table", columns))


@pytest.mark.slow
@pytest.mark.parametrize(
    "counting",
    [Counting(), Counting(interval="period"), Counting(interval="5m"), replace(BY_MINUTES, min_outage_seconds=180)],
)
async def test_a_customers_workbook(compare, counting):
    windows = [excluded(600, 660, "=<b>&{cost}\x01")]
    ledger = down_in((600, 1500), (2000, 2007))
    report = await report_under(sla(counting), ledger, names=("shop/acme", "shop"), windows=windows)
    compare(lambda: workbook_bytes(report))


@pytest.mark.slow
async def test_tables_that_continue_on_further_sheets(compare, tmp_path, monkeypatch):
    monkeypatch.setattr(sheets, "SHEET_ROWS", 4)
    report = await report_under(sla(), down_in((600, 1200)))
    compare(lambda: next(write_xlsx(report, tmp_path / "report")).read_bytes())
    assert {"proof", "proof 2", "proof 3"} <= cells_of((tmp_path / "report.xlsx").read_bytes()).keys()


@pytest.mark.slow
@pytest.mark.peer("libreoffice")
def test_libreoffice_reads_texts_as_they_were_written(tmp_path):
    texts = [text for text in TEXTS if text and text.isprintable() and not text.startswith("_x")]
    book = xlsx_bytes("table", [SheetColumn("text", str, texts)])
    assert list(recalculated({"book": book}, tmp_path)["book"]["table"].values()) == ["text", *texts]
