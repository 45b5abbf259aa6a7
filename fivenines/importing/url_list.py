"""Import a list of URLs, or a CSV file with a column of them (pure)."""

import csv
import io
import re
from collections.abc import Iterator
from itertools import zip_longest
from typing import NamedTuple

from fivenines.importing.model import Entry
from fivenines.importing.requests import address_label, database_check, http_request
from fivenines.importing.texts import literal, service_name

_URL_HEADINGS = (r"(\w+[ _-]?)?ur[li]s?(\W.*)?", r"(web ?)?(site|address|link|target|endpoint|host|hostname|domain)s?")
"""Patterns for the heading of the column of URLs. A column that matches the first pattern is preferred.

The first matches ``url``, ``monitor_uri`` or ``url (public)``, and the second ``website`` or ``hosts``.
"""
_NAME_HEADING = re.compile(r"(\w+[ _-])?name|title|service|site|monitor")
_URL = re.compile(r"""(?i)\b[a-z][a-z0-9+]{1,15}://[^\s<>"“”]+""")
_HOST = re.compile(r"(([\w-]+\.)+[^\W\d_][\w-]+|\d+(\.\d+){3}|localhost)(:\d+)?([/?]\S*)?")
"""An address without a scheme, such as ``shop.example/health``, ``10.0.0.1:8080`` or ``localhost``."""
# These characters are stripped from both ends of an address or a name.
_DECORATION = " \t\"'“”\u2018\u2019`<>,;|"


class _Row(NamedTuple):
    """An address with its name, and the row's other values by their heading."""

    line: int
    address: str
    name: str
    others: dict[str, str]


def read_url_list(text: str, file: str) -> list[Entry]:
    """Return an entry for each row, or none if the text is no such list. Raises ``ValueError``."""
    # Remove zero-width spaces, byte order marks and the DOS end-of-file mark.
    text = re.sub(r"[\u200b\ufeff\x1a]", "", re.sub(r"\r\n?", "\n", text))
    try:
        tables = [_cells(text, delimiter) for delimiter in ",;\t|"]
    except csv.Error as error:
        raise ValueError(f"{file} is not a list of URLs: {error}") from error
    # The delimiter is taken to be the one that splits the most rows.
    table = max(tables, key=lambda lines: sum(len(cells) > 1 for cells in lines.values()))
    rows = list(_below_heading(table))
    if not rows:
        if not file.lower().endswith((".csv", ".tsv")):
            # In plain text, a comma, semicolon or bar may be part of a URL, as in https://a.example/?ids=1,2.
            # So it separates cells only before a blank, a quote mark or another URL.
            table = _cells(re.sub(r'[,;|](?= |"|\w+://)', "\t", text), "\t")
        rows = list(_without_heading(table))
        # If fewer than half of the rows have an address, this is some other text.
        if sum(bool(row.address) for row in rows) * 2 < len(rows):
            return []
    return [_entry(row, file) for row in rows]


def _cells(text: str, delimiter: str) -> dict[int, list[str]]:
    """Return the cells of each row by its line, without empty rows and comments."""
    # Markdown fences and Excel's "sep=" line go too. A # directly before a delimiter is a heading, not a comment.
    text = re.sub(r"(?m)^[ \t]*(#(?![,;\t])|//|```|sep=).*", "", text)
    reader = csv.reader(io.StringIO(text), delimiter=delimiter, skipinitialspace=True)
    rows = ((reader.line_num, row) for row in reader if re.search(r"\w", "".join(row)))
    return {line: [cell.strip() for cell in row] for line, row in rows}


def _below_heading(table: dict[int, list[str]]) -> Iterator[_Row]:
    """Yield the rows below the heading, or nothing without one. The heading must come before the first address."""
    headings: list[str] = []
    url_column, has_seen_address = 0, False
    for line, cells in table.items():
        names = [" ".join(cell.lower().split()) for cell in cells]
        has_seen_address = has_seen_address or any(_URL.search(cell) or _HOST.fullmatch(cell) for cell in cells)
        url_columns = [index for form in _URL_HEADINGS for index, name in enumerate(names) if re.fullmatch(form, name)]
        if url_columns and not has_seen_address:
            headings, url_column = names, url_columns[0]
        elif headings and names != headings:  # a repeated heading is no row
            pairs = list(zip_longest(headings, cells, fillvalue=""))
            _, address = pairs.pop(url_column)
            others = {heading or "without a heading": cell for heading, cell in pairs if cell}
            name_heading = next(filter(_NAME_HEADING.fullmatch, others), None)
            name = others.pop(name_heading) if name_heading else ""
            yield _Row(line, address.strip(_DECORATION), name, others)


def _without_heading(table: dict[int, list[str]]) -> Iterator[_Row]:
    """Yield every address. The first other text in its row is its name.

    A row without an address is yielded with an empty one, so that it can be counted and reported.
    """
    for line, cells in table.items():
        plain = [re.sub(r"\[(.*?)\]\((\S+)\)", r"\1 \2", cell) for cell in cells]  # a link in Markdown
        # Remove a list's bullet or number, and a trailing comment.
        plain = [re.sub(r"^([-*•]|\d+[.)])\s+|\s+#\s.*", "", cell).strip(_DECORATION) for cell in plain]
        addresses = _URL.findall(" ".join(plain)) or list(filter(_HOST.fullmatch, plain))
        texts = (_URL.sub("", cell).strip(_DECORATION + ":-") for cell in plain if cell not in addresses)
        name, *rest = list(filter(None, texts)) or [""]
        others = {"without a heading": rest[0]} if rest else {}
        for address in dict.fromkeys(addresses or [""]):
            yield _Row(line, address.strip(_DECORATION), name if address else "", others)


def _entry(row: _Row, file: str) -> Entry:
    entry = Entry("list", row.name or f"line {row.line}", f"{file}:{row.line}")
    with entry.translating():
        url, others = row.address, dict(row.others)
        if any("\n" in cell and _URL.search(cell) for cell in (url, row.name, *others.values())):
            entry.changes.append("a cell has several lines with a URL among them; check that its quote mark is closed")
        kind = others.pop("type", "http")
        if not re.match(r"(?i)http", kind):
            if not _URL.fullmatch(url):
                raise ValueError(f"its type is {kind}; write it as a URL, such as tcp://HOST:PORT or icmp://HOST")
            entry.changes.append(f"its type, {kind}, is not imported")
        if _HOST.fullmatch(url):
            url = f"https://{url}"
            entry.changes.append("it has no scheme, so https:// is assumed")
        if not _URL.fullmatch(url):
            raise ValueError("it has no URL such as https://shop.example/health")
        if re.search(r"[,;|]", url):
            entry.notes.append("a comma, semicolon or bar is taken to be part of its URL")
        entry.name = row.name or address_label(url)
        entry.service = service_name(entry.name)
        if row.name not in ("", entry.service):
            entry.settings["title"] = literal(row.name)
        if url.lower().startswith("http"):
            entry.checks = [http_request(entry, "GET", url, {}) | {"follow": True}]
            entry.notes.append("redirects are followed, and the last status must be 200")
        else:
            # This suits any other scheme too: it only moves a password from the URL into a file.
            entry.checks = [database_check(entry.service, url)]
        entry.changes += [f"the column {heading} is not imported" for heading in others]
    return entry
