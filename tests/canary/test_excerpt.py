"""The excerpt of an error response: short, on one line, and without secrets."""

import pytest

from canary.config.checks import HttpCheck
from canary.kinds.excerpt import response_excerpt

CHECK = HttpCheck(
    kind="http", name="shop", url="http://shop.test/?key=open%20sesame&deep=1", headers={"Cookie": "sid=abcd; a=b"}
)
SECRETS = ("Bearer hunter2", 'pä"ss')


@pytest.mark.parametrize(
    ("content_type", "body", "expected"),
    [
        ("text/plain; charset=utf-8", "database is\r\n\x1bread-only\n", "database is read-only"),
        ("application/problem+json", '{"code": 123}', '{"code": 123}'),
        ("", "word " * 40, "word " * 15 + "word…"),
        ("text/plain", "bad token hunter2, session abcd, deep 1", "bad token ***, session ***, deep ***"),
        ("text/plain", "open sesame, open%20sesame, open+sesame", "***, ***, ***"),
        ("application/json", r'{"password": "p\u00e4\"ss"}', '{"password": "***"}'),
        ("text/plain", "key 0123456789abcdef01234567 expired", "key *** expired"),
        ("text/plain", "word " * 15 + "hunter2", "word " * 15 + "***"),
        ("text/html", "Bad Gateway", None),
        ("text/plain", "<html>Bad Gateway</html>", None),
        ("", "\0\1\2", None),
        ("text/plain", " \n", None),
    ],
)
def test_excerpt(content_type: str, body: str, expected: str | None) -> None:
    assert response_excerpt(CHECK, SECRETS, {"content-type": content_type}, body.encode()) == expected
