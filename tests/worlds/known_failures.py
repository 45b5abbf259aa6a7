"""The promises that fivenines is known to break, each recognised by its own circumstances.

A world that breaks only these is an expected failure. Each has a saved world of the same name, whose test fails once
the fault is gone. Then delete its function here.
"""

from collections.abc import Callable

from tests.worlds.truth import Truth, Violation


def one_share_of_failures_pages_twice(truth: Truth, violation: Violation) -> bool:
    """A steady share of failures pages as a chronic failure, and then again as a partial one."""
    if violation.rule != "needless_repeated" or not truth.is_flaky(truth.services[violation.service]):
        return False
    pages = [each for each in truth.messages[violation.destination] if each.kind == "page" and each.at < violation.at]
    return any("chronic" in page.incident for page in pages)


KNOWN_FAILURES: dict[str, Callable[[Truth, Violation], bool]] = {
    each.__name__: each for each in (one_share_of_failures_pages_twice,)
}


def with_known_failure(truth: Truth, violation: Violation) -> Violation:
    """Return a violation with the name of the known failure that explains it, if there is one."""
    name = next((name for name, explains in KNOWN_FAILURES.items() if explains(truth, violation)), "")
    return violation._replace(known_failure=name)
