"""A body is read as what it is, whatever it declares."""

import pytest

from canary.web.charset import decode_body

TEXT = "<status>healthy: für 5 €</status>"


def xml(declared):
    return f'<?xml version="1.0" encoding="{declared}"?>{TEXT}'


@pytest.mark.parametrize("declared", ["utf-16", "UTF-16LE", "utf16", "utf-32", "unicode", "ibm037", "iso-8859-1"])
@pytest.mark.parametrize("actual", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
@pytest.mark.parametrize("header", ["application/xml", "application/xml; charset={}"])
def test_a_wrong_declaration_does_not_garble_the_text(declared, actual, header):
    assert decode_body(xml(declared).encode(actual), header.format(declared)) == xml(declared)


@pytest.mark.parametrize("end", [b"\0\0\0", b"\xff", "€".encode()[:2]], ids=["padded", "damaged", "cut off"])
def test_a_wrong_declaration_is_not_believed_because_of_an_odd_end(end):
    assert TEXT in decode_body(xml("utf-16").encode() + end, "application/xml")


@pytest.mark.parametrize("charset", ["utf-16le", "utf-16be", "utf-32be", "iso-2022-jp", "shift_jis"])
@pytest.mark.parametrize("text", ["healthy", "正常 ok"])
def test_a_true_declaration_is_followed(charset, text):
    assert decode_body(text.encode(charset), f"text/plain; charset={charset}") == text


def test_text_is_found_in_a_binary_body_that_begins_with_zeros():
    assert "ftyp" in decode_body(b"\0\0\0\x18ftypmp42", "video/mp4")
