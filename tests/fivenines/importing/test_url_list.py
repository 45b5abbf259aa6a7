"""Importing lists of URLs, and rejecting files in other formats."""

from pathlib import Path

import pytest

from tests.fivenines.importing.importer import imported, run, services, statuses

A, B = "https://a.example/", "https://b.example/?ids=1,2"


@pytest.mark.parametrize(
    ("text", "encoding"),
    [
        (f"# ours\r\n{A}\r\n\r\n“{B}”  # new", "utf-8-sig"),
        (f"- [Shop]({A})\n2. Blog: {B}", "utf-8"),
        (f"{A}, {B}", "utf-8"),
        (f"sep=;\nOur sites;\nFriendly Name;URL/IP\nCafé: news;{A}\n;\nBlog;{B}", "cp1252"),
        (f"Site\tURL\nShop\t{A}\nBlog\t{B}", "utf-16"),
        (f'Shop,{A}\nBlog,"{B}"', "utf-8"),
    ],
)
def test_a_list_is_read_as_people_save_it(text, encoding):
    Path("sites").write_bytes(text.encode(encoding))
    assert list(statuses(imported({}, "sites")).values()) == ["same", "same"]
    assert [service.get("get") or service["url"] for service in services().values()] == [A, B]


def test_guesses_and_unused_cells_are_reported():
    report = imported({"a.csv": f"Type,Name,URL,Keyword\nHTTP,a,a.example\nPing,b,b.example\n,c,{A},ok\n,d,soon"})
    assert statuses(report) == {"a": "changed", "b": "left out", "c": "changed", "d": "left out"}


@pytest.mark.parametrize(
    ("content", "kind"),
    [
        (b"PK\3\4\xff", "spreadsheet"),
        (b"\x7fELF\2\1\0\xff", "binary"),
        (b"SQLite format 3\0" + b"x" * 200, "SQLite database"),
        (b'{"checks": [{"ping_url": "https://a.example/"}]}', "is JSON"),
        (b'{"monitorList": [', "damaged backup"),
        (b"<html>https://a.example/", "HTML"),
        (b"Note: to do: nothing", "is text"),
    ],
)
def test_another_kind_of_file_is_named(content, kind):
    Path("export").write_bytes(content)
    result = run("import", "export")
    assert (result.exit_code, kind in result.stderr, "fivenines watch" in result.stderr) == (2, True, True)
