"""Say how requests have failed (pure)."""

from collections.abc import Collection

from cfa.phrases.names import MAX_NAME_CHARS
from fivenines_core.model.plain_text import shorten
from fivenines_core.model.reasons import phrase_of
from fivenines_core.model.requests import short_request
from fivenines_core.wire.incident import FailureExample


def on_request(failures: Collection[FailureExample]) -> str:
    """Return " on <request>" if all failures are of one request, or else " on <n> checks"."""
    requests = {failure.asked or failure.check for failure in failures}
    if len(requests) != 1:
        return f" on {len(requests)} checks" if requests else ""
    return f" on {shorten(short_request(min(requests)), MAX_NAME_CHARS)}"


def example_of(reason: str, examples: Collection[FailureExample]) -> FailureExample | None:
    """Return the first example that failed for this reason."""
    return next((example for example in examples if example.reason == reason), None)


def failure_phrase(reason: str, examples: Collection[FailureExample]) -> str:
    """Say how requests failed, with the HTTP status of an example if the reason needs one, or in a check's own words."""
    example = example_of(reason, examples)
    if example and example.detail and reason == "check_failed":
        return shorten(example.detail, MAX_NAME_CHARS)
    return phrase_of(reason, example.status if example else None)


def failure_and_request(reason: str, examples: Collection[FailureExample]) -> str:
    """Return a text such as ``HTTP 500 on POST /orders``. It names only requests that failed in that way."""
    phrase = failure_phrase(reason, examples)
    return phrase + on_request([each for each in examples if failure_phrase(each.reason, [each]) == phrase])
