"""Decode an HTTP response body by its charset, as in HTML's "Determining the character encoding" (pure)."""

import codecs
import json
import re
from contextlib import suppress

_WIDE_CHARSETS = ("utf-16", "utf-32")
_WIDE_STARTS = (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE, codecs.BOM_UTF32_BE, b"<\0", b"\0<\0")
"""How text in a wide charset begins: with a byte order mark, or with a tag."""
_DECLARATION = re.compile(r"""(?i)(?:charset|encoding)\s*=\s*["']?([\w-]+)""")
_HOST_NAME_CODECS = ("punycode", "idna")
"""Python knows them as charsets, but they take quadratic time."""


def decode_body(body: bytes, content_type: str) -> str:
    """Return the text of a body. Its bytes count for more than what it declares, because declarations are often wrong."""
    if body.startswith(_WIDE_STARTS):
        return body.decode(json.detect_encoding(body), "replace")
    with suppress(LookupError, ValueError):  # the declaration names no charset
        charset = _declared_charset(body, content_type)
        # Many servers declare ISO-8859-1 whatever they send. But text in these charsets can pass for UTF-8.
        if not charset.startswith((*_WIDE_CHARSETS, "iso2022")):
            with suppress(UnicodeDecodeError):
                return body.decode("utf-8-sig")
        return body.decode(charset, "replace")
    return body.decode("utf-8-sig", "replace")


def _declared_charset(body: bytes, content_type: str) -> str:
    """Return the charset that the header or the start of the body names, or UTF-8 if it cannot be right."""
    in_header = _DECLARATION.search(content_type)
    declaration = in_header or _DECLARATION.search(body[:1024].decode("latin-1"))
    charset = codecs.lookup(declaration[1]).name if declaration else "utf-8"
    # .NET programs declare UTF-16 and send UTF-8. Wide text has a zero byte in each ASCII character, so a declaration
    # that could be read as ASCII is not part of such a text.
    can_be_wide = in_header is not None and b"\0" in body
    if charset in _HOST_NAME_CODECS or (charset.startswith(_WIDE_CHARSETS) and not can_be_wide):
        return "utf-8"
    return "cp1252" if charset == "iso8859-1" else charset  # as browsers read it
