"""List the secrets in a check's request, because a service may echo them in its response (pure)."""

import json
import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from urllib.parse import unquote, unquote_plus

from canary.web.message import Message
from fivenines_core.model.masking import SECRET_NAME, path_tokens

MIN_UNNAMED_CHARS = 8
"""A header or query value this long counts as secret whatever its name. Shorter ones are flags, such as ``deep=1``."""

_PUBLIC_HEADERS = re.compile(r"(?i)accept(-\w+)?|content-\w+|cache-control|connection|host|origin|user-agent")


def http_secrets(message: Message, known: Iterable[str]) -> tuple[str, ...]:
    """Return the ``known`` secrets, and all that may be secret in the request's URL, headers and body."""
    path, _, query = message.target.path.partition("?")
    private_headers = [(name, value) for name, value in message.headers.items() if not _PUBLIC_HEADERS.fullmatch(name)]
    header_values = [*known, *possibly_secret(private_headers)]
    secrets = [*header_values, *(part for value in header_values for part in _credentials(value))]
    secrets += _with_decoded([*path_tokens(path), *possibly_secret(_parameters(query))])
    return tuple(dict.fromkeys([*secrets, *body_secrets(message.body or "")]))


def body_secrets(body: str) -> list[str]:
    """Return the values of a form or JSON body that are stored under a name such as ``password``."""
    secrets = _with_decoded([value for name, value in _parameters(body) if SECRET_NAME.search(name)])
    with suppress(ValueError, RecursionError):
        secrets += named_secrets(json.loads(body))
    return secrets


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


def _with_decoded(encoded: list[str]) -> list[str]:
    return [*encoded, *map(unquote, encoded), *map(unquote_plus, encoded)]


def _parameters(query: str) -> list[tuple[str, str]]:
    """Split a query string or form into names and undecoded values. A part without ``=`` is a value."""
    parameters = []
    for part in query.split("&"):
        name, equals, value = part.partition("=")
        parameters.append((name, value) if equals else ("", part))
    return parameters


def possibly_secret(pairs: Iterable[tuple[str, str]]) -> list[str]:
    """Return the values that are long, or have a name such as ``token``."""
    return [value for name, value in pairs if SECRET_NAME.search(name) or len(value) >= MIN_UNNAMED_CHARS]


def _credentials(value: str) -> list[str]:
    """Return the secret parts of a header value such as ``Bearer TOKEN`` or ``session=ID; theme=dark``."""
    after_first_word = value.split(maxsplit=1)[1:]
    after_equals_signs = re.findall(r'="?([^;,\s"=]+)', value)
    return [*after_first_word, *after_equals_signs]
