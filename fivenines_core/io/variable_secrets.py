"""Decide which parts of the values from the environment may be secret, and must be masked in all output (pure)."""

import re
from collections.abc import Iterator
from urllib.parse import unquote

from fivenines_core.io.variables import FREE_KEYS, Use
from fivenines_core.model.masking import SECRET_NAME, Secret

_POSSIBLE_SECRET = re.compile(r"(?is).{8,}|(?=.*[a-z])(?=.*\d).{3,}")
"""Such a value is masked everywhere, whatever its name. Another, such as ``prod`` or ``200``, only in its own URL."""
_ABBREVIATED_NAME = re.compile(r"(?i)(^|_)(pw|pin|otp)($|_)")
_PUBLIC_KEY = re.compile(
    r"name|service|title|owner|runbook|needs|objective|every|within|slow|limit|page_after|remind|grace|cron|to|from"
    r"|server|table|profile|replicas|addresses|include|(\w+_)?(files?|dir|hosts?|ports?|zones?|region|seconds|ms|days)"
)
"""Settings that people need to see, or that hold no secret by their nature."""
_SECRET_URL_KEYS = {"slack", "apprise"}
"""Destinations whose URL is secret in all its parts."""
_URL = re.compile(r"\w+://(?:(?P<login>[^/?#]*)@)?(?P<host>[^/?#]*)(?P<path>[^?#]*)\??(?P<query>.*)", re.DOTALL)


def secrets_of(use: Use, text: str) -> Iterator[Secret]:
    """Yield the secrets among the value of ``use``, which is part of the setting ``text``."""
    keys = [key for key in use.path[2 if use.path[0] == "services" else 0 :] if isinstance(key, str)]
    is_free = not FREE_KEYS.isdisjoint(keys)
    settings = keys[-2:] if keys[-2:-1] in (["zones"], ["header_files"]) else keys[-1:]
    if not use.value or (not is_free and any(map(_PUBLIC_KEY.fullmatch, settings))):
        return
    names = (use.name, *keys[-1:])
    is_named = any(SECRET_NAME.search(name) or _ABBREVIATED_NAME.search(name) for name in names)
    is_secret = is_named or bool(_POSSIBLE_SECRET.fullmatch(use.value))
    url = _URL.fullmatch(text)
    if url:
        yield from _url_secrets(url, use, is_secret=is_secret)
    if (is_secret and not url) or not _SECRET_URL_KEYS.isdisjoint(keys):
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
            is_user = url.string[begin + len(value)] == ":" and not is_secret
            yield from () if is_user else (Secret(password), Secret(unquote(password)))
        elif part == "host":
            yield from (Secret(re.sub(r":\d+$", "", value)),) if "secret" in use.name.lower() else ()
        else:
            before = url.string[url.start("host") : begin] + "/" * value.startswith("/")
            yield Secret(value.removeprefix("/"), after=before)
            if is_secret and value == use.value and not value.startswith("/"):
                yield from map(Secret, dict.fromkeys((value, unquote(value))))
