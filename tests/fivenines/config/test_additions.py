"""Adding to a configuration file leaves the rest of its text unchanged."""

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st

from fivenines.config.additions import NotEditable, add_sections, add_to_config

URL = "https://shop.example/health"
HOOK = {"webhook": "http://hook.example/"}


def test_a_new_file_is_short_enough_to_be_read() -> None:
    mail = {"mail": {"to": ["ops@shop.example"], "server": "mail.example"}}
    assert add_to_config("", {"shop": [URL]}, [HOOK, mail]) == (
        "services:\n  shop:\n    - https://shop.example/health\n"
        "\nnotify:\n  - webhook: http://hook.example/\n"
        "  - mail:\n      to:\n        - ops@shop.example\n      server: mail.example\n"
    )


NEW = f"    - {URL}\n"


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("# mine\n", f"# mine\n\nservices:\n  shop:\n{NEW}"),
        ("canary: {zones: [a]}  # one", f"canary: {{zones: [a]}}  # one\n\nservices:\n  shop:\n{NEW}"),
        ("services:  # ours\n", f"services:  # ours\n  shop:\n{NEW}"),
        ("services: {}\n", f"services: {{shop: ['{URL}']}}\n"),
        (
            "services:\n  a: http://a/  # first\n  # last\ncfa: {}\n",
            f"services:\n  a: http://a/  # first\n  shop:\n{NEW}  # last\ncfa: {{}}\n",
        ),
        ("services:\n  shop: http://a/  # one\n", f"services:\n  shop: [http://a/, '{URL}']  # one\n"),
        ("services:\n  shop: http://a/?x=1,2\n", f"services:\n  shop: ['http://a/?x=1,2', '{URL}']\n"),
        ("services:\n  shop: http://${HOST}/\n", f"services:\n  shop: ['http://${{HOST}}/', '{URL}']\n"),
        ("services:\n  shop: http://[::1]/\n", f"services:\n  shop: ['http://[::1]/', '{URL}']\n"),
        ("services:\n  shop: [http://a/]\n", f"services:\n  shop: [http://a/, '{URL}']\n"),
        ("services:\n  shop:\n  - http://a/  # one\n\ncfa: {}\n", f"services:\n  shop:\n  - http://a/  # one\n  - {URL}\n\ncfa: {{}}\n"),
        (
            "services:\n  shop:\n    checks:\n      - {url: http://a/, every: 5s}\n    objective: 99 %\n",
            f"services:\n  shop:\n    checks:\n      - {{url: http://a/, every: 5s}}\n      - {URL}\n    objective: 99 %\n",
        ),
        ("services:\r\n  shop:\r\n    - http://a/\r\n", f"services:\r\n  shop:\r\n    - http://a/\r\n    - {URL}\r\n"),
    ],
)  # fmt: skip
def test_an_address_is_added_where_people_would_add_it(before: str, after: str) -> None:
    """Comments, order, spaces and line ends stay."""
    assert add_to_config(before, {"shop": [URL]}, []) == after


@pytest.mark.parametrize(
    "text",
    [
        "services: &all\n  shop: [http://a/]\ncfa: *all\n",
        "services:\n  shop: [http://a/]\n...\n---\nb: 1\n",
        "cfa: {}\n...\n",
        "services: ~\n",
        "- a\n",
        "services: {",
        "services: 7\n",
    ],
)
def test_a_file_that_cannot_be_edited_safely_is_refused(text: str) -> None:
    with pytest.raises(NotEditable):
        add_to_config(text, {"shop": [URL]}, [])


def test_an_existing_notify_entry_is_not_added_again() -> None:
    once = add_to_config("", {}, [HOOK])
    assert add_to_config(once, {}, [HOOK]) == once


NAMES = st.sampled_from(["shop", "a", "on", "42", "x.y"])
LINES = st.lists(st.sampled_from(["# note", "", "cfa:", "  port: 1", "services:", "  shop:", "    - http://a/", "  a: http://b/", "  on: [http://c/]", "    checks: []", "notify:", "  - log: x", "- log: y", "text: |", "  more", "  # less"]))  # fmt: skip


@pytest.mark.slow
@given(LINES, NAMES, st.booleans())
def test_whatever_is_added_nothing_is_lost(lines: list[str], name: str, ends: bool) -> None:
    """The lines that were there are all there, in their order, at least as the beginning or the end of a longer one."""
    text = "\n".join(lines) + "\n" * ends
    try:
        result = add_to_config(text, {name: [URL]}, [HOOK])
    except NotEditable:
        return
    rest = iter(result.splitlines())
    assert all(any(line in new or line.partition(": ")[0] in new for new in rest) for line in text.splitlines())
    assert URL in str(yaml.safe_load(result)["services"])


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
@pytest.mark.parametrize("ending", ["    every: *often  # fast\n", "    # every: 5s\n\n    # within: 1s\n"])
def test_a_new_service_follows_all_lines_of_the_last_one(ending, newline):
    before, after = f"x-often: &often 5s\nservices:\n  a:\n    url: http://a/\n{ending}", "\n# who is paged\n"
    result = add_sections((before + after).replace("\n", newline), {"services": {"b": "http://b/"}})
    assert result == f"{before}  b: http://b/\n{after}".replace("\n", newline)
