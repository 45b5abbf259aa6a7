"""Write the workbook whose formulas lead from a report's proof to its downtime, uptime and credit (shell)."""

from collections.abc import Iterable, Mapping, Sequence
from functools import cache
from itertools import count
from math import ceil
from typing import Any

from cfa.reports.model.report import Report, ServiceUptime
from cfa.reports.rendering.public_blocks import Block, uptime_block
from cfa.reports.rendering.public_document import build_document
from cfa.reports.rendering.public_durations import DurationFormat
from cfa.reports.rendering.workbook_cells import HEADER_ROWS, Cell, Column, ColumnSheet, Formula, SummaryRow
from cfa.reports.rendering.workbook_file import StyledColumn, WorkbookFile, write_text
from cfa.reports.rendering.workbook_members import Member
from cfa.reports.rendering.workbook_rows import LineSheets, combined_sheets, line_sheets
from cfa.reports.rendering.workbook_summary import line_entries, member_entries, term_entries

SUMMARY = "Summary"
SUMMARY_WIDTHS = (36, 17, 56)
LINE_POINTS = 15
A4 = 9
HEADING_COLOUR = "#e9ecef"
FORMULA_COLOUR = "#e7f1fb"
HOW_TO_READ = (
    "Blue cells are formulas. Change a number on one of the next sheets, and the figures here follow. "
    "Do not sort or delete rows, since formulas refer to their places."
)


def workbook_bytes(report: Report) -> bytes:
    """Return the XLSX file. Raises ``ValueError`` for a report without a proof."""
    contract = report.contract
    if contract is None or not report.proof:
        raise ValueError("this report has no workbook: only one under a contract has the rows for it")
    document = build_document(report, most=0)
    durations = DurationFormat(report)
    file = WorkbookFile()
    summary = _Sheet(file, SUMMARY, SUMMARY_WIDTHS)
    summary.title(f"{document.supplier} {document.title}".strip())
    if contract.customer:
        summary.paragraph(f"Customer: {contract.customer}")
    for label, text in (*document.facts, *document.notices, ("Figures as of", document.computed_at)):
        summary.paragraph(f"{label}: {text}")
    if document.contact:
        summary.paragraph(f"Contact: {document.contact}")
    summary.paragraph(HOW_TO_READ)

    numbers = count(1)
    for line in report.uptime:
        number = next(numbers)
        block = uptime_block(report, line, durations, most=0)
        members = {next(numbers): member for member in line.members}
        sheets = _sheets_of(number, line, members, report)
        summary.heading(block.title)
        summary.entries(line_entries(number, line, sheets[number], contract))
        summary.paragraph(_as_reported(block))
        if block.gaps:
            summary.paragraph(block.gaps)
        _write_tables(file, block.title, sheets[number])
        for (member_number, member), member_block in zip(members.items(), block.members, strict=True):
            summary.heading(f"{member_block.title} by itself")
            summary.entries(member_entries(member_number, member, sheets[member_number]))
            summary.paragraph(" ".join(member_block.notes))
            _write_tables(file, member_block.title, sheets[member_number])

    summary.heading("Terms of the contract")
    summary.entries(term_entries(contract, report.counted_seconds))
    summary.heading("How this was counted")
    for sentence in report.accounting:
        summary.paragraph(sentence)
    return file.to_bytes()


def _sheets_of(
    number: int, line: ServiceUptime, members: Mapping[int, ServiceUptime], report: Report
) -> dict[int, LineSheets]:
    """Return the sheets of a line and of its members, by their numbers."""
    assert report.contract is not None
    counting = report.contract.counting
    proofs = {proof.service: proof for proof in report.proof}
    if not members:
        return {number: line_sheets(number, report.title_of(line.service), proofs[line.service], counting, report.span)}
    sheets = {}
    columns = {}
    for member_number, member in members.items():
        title = report.title_of(member.service)
        own = line_sheets(member_number, title, proofs[member.service], counting, report.span)
        sheets[member_number] = own
        columns[f"member_{member_number}"] = Member(proofs[member.service], own).column(title, proofs[line.service])
    return sheets | {number: combined_sheets(number, proofs[line.service], columns, counting, report.span)}


def _as_reported(block: Block) -> str:
    """Return the report's own words, which stay as they are when a reader changes a row."""
    figures = (f"{figure.label}: {figure.value}." for figure in block.figures)
    return " ".join((f"The report says: {block.verdict}.", *figures, *block.notes))


def _write_tables(file: WorkbookFile, title: str, sheets: LineSheets) -> None:
    for table in filter(None, (sheets.rows, sheets.slots)):
        sheet = _Sheet(file, table.name, [column.width for column in table.columns.values()])
        sheet.title(title)
        sheet.paragraph(table.explanation)
        sheet.table(table)


class _Sheet:
    """A worksheet that is written from top to bottom. Only a :class:`Formula` becomes a formula."""

    def __init__(self, file: WorkbookFile, name: str, widths: Sequence[int]) -> None:
        self._file = file
        self._widths = widths
        self._row = 0
        self._style = cache(lambda **properties: file.workbook.add_format(properties))
        self._sheet = file.workbook.add_worksheet(name)
        self._sheet.set_paper(A4)
        self._sheet.fit_to_pages(1, 0)
        for position, width in enumerate(widths):
            self._sheet.set_column(position, position, width)

    def title(self, text: str) -> None:
        self._across(text, self._style(bold=True, font_size=14, valign="vcenter"), lines=2)

    def heading(self, text: str) -> None:
        self._row += 1
        self._across(text, self._style(bold=True, bg_color=HEADING_COLOUR), lines=1)

    def paragraph(self, text: str) -> None:
        # Merged cells do not grow with their text.
        self._across(text, self._style(text_wrap=True, valign="top"), lines=ceil(len(text) / sum(self._widths)))

    def _across(self, text: str, style: Any, lines: int) -> None:
        self._sheet.set_row(self._row, lines * LINE_POINTS)
        self._sheet.merge_range(self._row, 0, self._row, len(self._widths) - 1, "", style)
        write_text(self._sheet, self._row, 0, text, style)
        self._row += 1

    def entries(self, entries: Iterable[SummaryRow]) -> None:
        for entry in entries:
            write_text(self._sheet, self._row, 0, entry.label)
            self._cell(1, entry.cell, num_format=entry.number_format, align="right")
            write_text(self._sheet, self._row, 2, entry.remark, self._style(font_color="#5c646d", indent=1))
            self._file.workbook.define_name(entry.name, f"={SUMMARY}!$B${self._row + 1}")
            self._row += 1

    def table(self, table: ColumnSheet) -> None:
        self._sheet.set_landscape()
        self._sheet.freeze_panes(HEADER_ROWS, 0)
        self._sheet.repeat_rows(self._row)
        self._sheet.set_row(self._row, 3 * LINE_POINTS)
        style = self._style(bold=True, bg_color=HEADING_COLOUR, text_wrap=True, align="center", valign="vcenter")
        for position, column in enumerate(table.columns.values()):
            write_text(self._sheet, self._row, position, column.heading, style)  # it may have a service's title
        styled = [self._styled(key, column) for key, column in table.columns.items()]
        self._file.end_with_rows(self._sheet, self._row + 1, styled)

    def _styled(self, key: str, column: Column) -> StyledColumn:
        style = self._style(num_format=column.number_format)
        formula_style = self._style(num_format=column.number_format, bg_color=FORMULA_COLOUR)
        return StyledColumn(key, column.cells, style, formula_style)

    def _cell(self, position: int, cell: Cell, **properties: str) -> None:
        if isinstance(cell, Formula):
            style = self._style(bg_color=FORMULA_COLOUR, **properties)
            self._sheet.write_formula(self._row, position, cell.text, style, cell.value)
        elif isinstance(cell, str):
            write_text(self._sheet, self._row, position, cell, self._style(**properties))
        else:
            self._sheet.write(self._row, position, cell, self._style(**properties))
