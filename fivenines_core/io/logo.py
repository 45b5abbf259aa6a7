"""Read a logo (shell). Only a picture is accepted, so that a wrong path cannot publish a secret."""

import re
from pathlib import Path
from typing import NamedTuple
from xml.etree.ElementTree import ParseError, fromstring

MAX_BYTES = 1_000_000
_SIGNATURES = {"image/png": rb"\x89PNG\r\n\x1a\n", "image/jpeg": rb"\xff\xd8\xff", "image/webp": rb"(?s)RIFF....WEBP"}


class Logo(NamedTuple):
    """A picture and its media type."""

    body: bytes
    content_type: str


def read_logo(path: Path) -> Logo:
    """Return the picture in a file. Raise ``ValueError`` with a remedy if it is missing or unsuitable."""
    try:
        with path.open("rb") as file:
            body = file.read(MAX_BYTES + 1)
    except OSError as error:
        raise ValueError(f"{path} cannot be read ({error.strerror}); name a PNG, JPEG, WebP or SVG file") from error
    if len(body) > MAX_BYTES:
        raise ValueError(f"{path} is larger than 1 MB; scale it down, as the logo is shown 40 pixels high")
    for content_type, signature in _SIGNATURES.items():
        if re.match(signature, body):
            return Logo(body, content_type)
    if _is_svg(body):
        return Logo(body, "image/svg+xml")
    raise ValueError(f"{path} is not a PNG, JPEG, WebP or SVG picture; export the logo in one of these formats")


def _is_svg(body: bytes) -> bool:
    try:
        return fromstring(body).tag == "{http://www.w3.org/2000/svg}svg"  # noqa: S314 -- the operator's own file
    except ParseError, LookupError, ValueError:
        return False
