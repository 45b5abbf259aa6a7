"""A text is found in a body however a template or a JSON library has escaped it."""

import pytest

from canary.web.escaped_text import contains_text
from tests.canary.kinds.check_runs import check, run, site


@pytest.mark.parametrize(
    ("text", "body"),
    [
        ("Terms & Conditions", "<h1>Terms &amp; Conditions</h1>"),
        *(("We're down", f"We{each}re down") for each in ("'", "&#39;", "&#039;", "&#x27;", "&apos;", r"\u0027")),
        ('"Größe" < 5', "&quot;Gr&ouml;&#xDF;e&#34; &lt; 5"),
        ('Größe "a/b" 🙂', r'{"m": "Gr\u00f6\u00DFe \"a\/b\" \ud83d\ude42"}'),
        ("C++ & <C>", "C&#43;&#x2B; &amp; <C>"),
        ("a &amp; b", "a &amp; b"),
    ],
)
def test_each_spelling_is_found(text, body):
    assert contains_text(body, text)


@pytest.mark.parametrize(
    ("text", "body"),
    [("We're down", "We&#34;re down"), ("We're down", "we&#39;re down"), ("a.c", "abc"), ("\\" * 60 + "!", "\\" * 200)],
)
def test_another_text_is_not(text, body):
    assert not contains_text(body, text)


async def test_expect_and_lacks_both_see_an_escaped_text():
    async with site() as served:
        served.body = b"<p>We&#39;re down</p>"
        url = f"http://127.0.0.1:{served.port}/"
        assert (await run(check(kind="http", url=url, expect_body="We're down")))[0] == ""
        assert (await run(check(kind="http", url=url, lacks="We're down")))[0] == "body_mismatch"
