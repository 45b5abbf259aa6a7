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
    is_all_secret = not use.shape.marks.isdisjoint({Holds.SECRET, Holds.SECRET_URL})
    # The nearest key can reveal a secret as well as the variable's name can, as with a header called X-Api-Key.
    names = (use.name, *[key for key in use.path if isinstance(key, str)][-1:])
    is_named = any(SECRET_NAME.search(name) or _ABBREVIATED_NAME.search(name) for name in names)
    is_secret = is_named or bool(_POSSIBLE_SECRET.fullmatch(use.value))
    url = _URL.fullmatch(text)
    if url:
        yield from _url_secrets(url, use, is_secret=is_secret)
    if (is_secret and not url) or is_all_secret:
        yield from map(Secret, dict.fromkeys((use.value, unquote(use.value))))


def _url_secrets(url: re.Match[str], use: Use, *, is_secret: bool) -> Iterator[Secret]:
    """Yield the secrets in the parts of a URL that ``use`` filled. A host is one only if the variable's name says so."""
    start, end = len(use.before), len(use.before) + len(use.value)
    for part in ("login", "host", "path", "query"):
        begin = max(start, url.start(part))
        value = url.string[begin : min(end, url.end(part))] if url[part] else ""
        if not value.strip("/"):
            continue
        if part == "login":
            password = value.partition(":")[2] or value
            # A value that is followed by a colon is the user's name. It stays visible unless it looks like a secret.
            is_user = url.string[begin + len(value)] == ":" and not is_secret
            if not is_user:
                yield from (Secret(password), Secret(unquote(password)))
        elif part == "host":
            if "secret" in use.name.lower():
                yield Secret(re.sub(r":\d+$", "", value))
        else:
            # A piece of a path or query is masked only where it follows the same host and path. If it is the variable's
            # whole value and looks secret, it is masked everywhere.
            before = url.string[url.start("host") : begin]
            if value.startswith("/"):
                before += "/"
            yield Secret(value.removeprefix("/"), after=before)
            if is_secret and value == use.value and not value.startswith("/"):
                yield from map(Secret, dict.fromkeys((value, unquote(value))))
