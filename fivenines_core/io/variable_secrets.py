"""Decide which parts of the values from the environment may be secret, and must be masked in all output (pure)."""

import re
from collections.abc import Iterator
from urllib.parse import unquote

from fivenines_core.io.variables import Use
from fivenines_core.model.masking import SECRET_NAME, Secret
from fivenines_core.model.settings import Holds

_POSSIBLE_SECRET = re.compile(r"(?is).{8,}|(?=.*[a-z])(?=.*\d).{3,}")
"""Matches a value that is taken for a secret whatever its name: it is long, or it mixes letters and digits.

Values such as ``prod`` and ``200`` do not match, because masking them everywhere would garble other text.
"""
_ABBREVIATED_NAME = re.compile(r"(?i)(^|_)(pw|pin|otp)($|_)")
_URL = re.compile(r"\w+://(?:(?P<login>[^/?#]*)@)?(?P<host>[^/?#]*)(?P<path>[^?#]*)\??(?P<query>.*)", re.DOTALL)


def secrets_of(use: Use, text: str) -> Iterator[Secret]:
    """Yield the secrets in the value of one variable. ``text`` is the whole setting, with that value filled in."""
    if not use.value or use.shape.is_public:
        return
    is_marked_secret = not use.shape.marks.isdisjoint({Holds.SECRET, Holds.SECRET_URL})
    # The nearest key can reveal a secret as well as the variable's name can, as with a header called X-Api-Key.
    keys = [key for key in use.path if isinstance(key, str)]
    names = (use.name, *keys[-1:])
    has_secret_name = any(SECRET_NAME.search(name) or _ABBREVIATED_NAME.search(name) for name in names)
    looks_secret = has_secret_name or bool(_POSSIBLE_SECRET.fullmatch(use.value))
    url = _URL.fullmatch(text)
    if url:
        yield from _url_secrets(url, use, looks_secret=looks_secret)
    if (looks_secret and not url) or is_marked_secret:
        yield from _as_written_and_decoded(use.value)


def _as_written_and_decoded(value: str) -> Iterator[Secret]:
    """Yield a value as a secret, and also its percent-decoded form if that differs."""
    yield Secret(value)
    if unquote(value) != value:
        yield Secret(unquote(value))


def _url_secrets(url: re.Match[str], use: Use, *, looks_secret: bool) -> Iterator[Secret]:
    """Yield the secrets in the parts of a URL that ``use`` filled. A host is one only if the variable's name says so."""
    value_start, value_end = len(use.before), len(use.before) + len(use.value)
    for part in ("login", "host", "path", "query"):
        # The piece is where the variable's value overlaps this part of the URL. One value may span several parts.
        piece_start, piece_end = max(value_start, url.start(part)), min(value_end, url.end(part))
        piece = url.string[piece_start:piece_end] if url[part] else ""
        if not piece.strip("/"):
            continue
        if part == "login":
            password = piece.partition(":")[2] or piece
            # A piece that is followed by a colon is the user's name. It stays visible unless it looks like a secret.
            is_user_name = url.string[piece_end] == ":"
            if looks_secret or not is_user_name:
                yield from (Secret(password), Secret(unquote(password)))
        elif part == "host":
            if "secret" in use.name.lower():
                yield Secret(re.sub(r":\d+$", "", piece))  # without the port
        else:
            # A piece of a path or query is masked only where it follows the same host and path. If it is the variable's
            # whole value and looks secret, it is masked everywhere.
            before = url.string[url.start("host") : piece_start]
            if piece.startswith("/"):
                before += "/"
            yield Secret(piece.removeprefix("/"), after=before)
            if looks_secret and piece == use.value and not piece.startswith("/"):
                yield from _as_written_and_decoded(piece)
