"""List the secrets in a check's request, because a service may echo them in its response (pure)."""

import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import lru_cache
from urllib.parse import unquote, unquote_plus

from canary.web.request import HttpRequest, parse_target
from fivenines_core.model.masking import SECRET_NAME, path_tokens

MIN_UNNAMED_CHARS = 8
"""A header or query value this long counts as secret whatever its name. Shorter ones are flags, such as ``deep=1``."""

_PUBLIC_HEADERS = re.compile(r"(?i)accept(-\w+)?|content-\w+|cache-control|connection|host|origin|user-agent")


def http_secrets(check: HttpRequest, from_files: Iterable[str]) -> tuple[str, ...]:
    """Return the values ``from_files``, and all that may be secret in the check's URL, headers and body."""
    return _request_secrets(check.url, tuple(check.headers.items()), check.body or "", tuple(from_files))


def named_secrets(document: object, name: str = "") -> Iterator[str]:
    """Yield the strings of a JSON document that are stored under a name such as ``password``."""
    match document:
        case dict():
            for key, value in document.items():
                yield from named_secrets(value, key)
        case list():
            for value in document:
                yield from named_secrets(value, name)
        case str() if SECRET_NAME.search(name):
            yield document


@lru_cache(maxsize=4096)
def _request_secrets(
    url: str, headers: tuple[tuple[str, str], ...], body: str, from_files: tuple[str, ...]
) -> tuple[str, ...]:
    path, _, query = parse_target(url).path.partition("?")
    private_headers = [(name, value) for name, value in headers if not _PUBLIC_HEADERS.fullmatch(name)]
    header_values = [*from_files, *_possibly_secret(private_headers)]
    form_values = (value for name, value in _parameters(body) if SECRET_NAME.search(name))
    encoded = [*path_tokens(path), *_possibly_secret(_parameters(query)), *form_values]
    secrets = [*header_values, *(part for value in header_values for part in _credentials(value))]
    secrets += [*encoded, *map(unquote, encoded), *map(unquote_plus, encoded)]
    with suppress(ValueError, RecursionError):
        secrets += named_secrets(json.loads(body))
    return tuple(dict.fromkeys(secrets))


def _parameters(query: str) -> list[tuple[str, str]]:
    """Split a query string or form into names and undecoded values. A part without ``=`` is a value."""
    return [(part.partition("=")[0] if "=" in part else "", part.split("=", 1)[-1]) for part in query.split("&")]


def _possibly_secret(pairs: Iterable[tuple[str, str]]) -> list[str]:
    return [value for name, value in pairs if SECRET_NAME.search(name) or len(value) >= MIN_UNNAMED_CHARS]


def _credentials(value: str) -> list[str]:
    """Return the secret parts of a header value such as ``Bearer TOKEN`` or ``session=ID; theme=dark``."""
    return [*value.split(None, 1)[1:], *re.findall(r'="?([^;,\s"=]+)', value)]
