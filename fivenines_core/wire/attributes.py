"""The keys and limits of an observation's ``attributes``, the facts that only some kinds of check have (pure)."""

from collections.abc import Mapping

import msgspec

BODY = "body"
"""The start of the response, as one line of text."""
HEADER_PREFIX = "header."
"""Followed by the name of a response header, in lower case."""
REDIRECTED_TO = "redirected_to"
"""The URL that failed, if redirects led there."""
REMEMBERED_ADDRESS = "remembered_address"
"""Present if no name server answered, so that the probe went to the name's last known address."""
STEPS = "steps"
"""The times of a journey's steps (:mod:`fivenines_core.wire.steps`)."""
CERTIFICATE_EXPIRES_AT = "certificate_expires_at"
"""The first expiry in a successful check's certificate chain, in whole UTC epoch seconds."""
CERTIFICATE_REPEAT_SECONDS = 300.0
"""An unchanged expiry is sent again after this time."""

MAX_ATTRIBUTES = 16
MAX_KEY_CHARS = 64
MAX_BYTES = 1500
"""The size limit of all attributes of one observation, as JSON."""


def within_limits(attributes: Mapping[str, str]) -> bool:
    """Return True if a collector accepts these attributes."""
    return (
        len(attributes) <= MAX_ATTRIBUTES
        and all(len(key) <= MAX_KEY_CHARS for key in attributes)
        and len(msgspec.json.encode(attributes)) <= MAX_BYTES
    )


def response_attributes(body: str, headers: Mapping[str, str]) -> dict[str, str]:
    """Return the attributes of a response, without empty values and without the last headers if they do not fit."""
    return fitting({BODY: body} | {HEADER_PREFIX + name: value for name, value in headers.items()})


def fitting(candidates: Mapping[str, str]) -> dict[str, str]:
    """Return the attributes that are not empty, without the last ones if they do not fit."""
    attributes = {key: value for key, value in candidates.items() if value}
    while not within_limits(attributes):
        attributes.popitem()
    return attributes


def response_headers(attributes: Mapping[str, str]) -> dict[str, str]:
    """Return the response headers among the attributes."""
    return {key.removeprefix(HEADER_PREFIX): text for key, text in attributes.items() if key.startswith(HEADER_PREFIX)}
