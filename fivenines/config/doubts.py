"""Find values that are well-formed but probably not what was meant (pure)."""

import re
from collections.abc import Iterator

from canary.web.shorthand import is_quoted_status
from cfa.config import CfaConfig
from fivenines_core.io.validation_errors import locate, written_key
from fivenines_core.io.variables import is_literal
from fivenines_core.io.yaml_node import KeyPath, Node

MAX_BARE_TIMEOUT_SECONDS = 120
MIN_INTERVAL_MS = 100
_STATUS_LIST = re.compile(r"[1-5](\d\d|xx)(\s*(,|\bor\b|\|)\s*[1-5](\d\d|xx))+")
_TWO_URLS = re.compile(r"\s*\w+://\S+\s+(?:[-*]\s*)?\w+://")
_FREE_TEXT_KEYS = {"headers", "form", "options", "env", "labels", "lacks", "talk", "apprise"}


def mistakes(tree: Node) -> Iterator[str]:
    """Yield an error for several URLs in one value, as in lines without dashes, and for a secret in the file."""
    for path, leaf in tree.leaves():
        if _TWO_URLS.match(leaf.text()) and not _is_free_text(path):
            yield leaf.message(path, "several URLs in one value; write a list, with a dash before each URL")
        if _is_written_secret(path, leaf):
            yield leaf.message(
                path, "this address is a secret: write it to a file of its own and name that, or write ${NAME}"
            )


def doubts(tree: Node, cfa: CfaConfig) -> Iterator[str]:
    """Yield a warning for each doubtful value. ``cfa`` has the inventory."""
    for path, leaf in tree.leaves():
        if path[0] in ("services", "defaults") and not _is_free_text(path) and (doubt := _doubt(path[-1], leaf)):
            yield leaf.message(path, doubt)
        if [key for key in path[2:] if isinstance(key, str)][-1:] == ["expect"] and _is_quoted_status(tree, path, leaf):
            yield leaf.message(path, "this is read as a status; remove the quotes, or for a text write expect_body")
        if path[-1] == "expect" and leaf.plain and _STATUS_LIST.fullmatch(leaf.text()):
            statuses = ", ".join(re.findall(r"[1-5][0-9x]{2}", leaf.text()))
            yield leaf.message(path, f"this is read as a text of the body; for statuses write status: [{statuses}]")
    yield from _unreachable_latency_limits(tree, cfa)


def _is_written_secret(path: KeyPath, leaf: Node) -> bool:
    is_destination = "notify" in path and not {"slack", "apprise"}.isdisjoint(path[path.index("notify") :])
    return is_destination and "://" in leaf.text() and leaf.filled is None and path[-1] != "url_file"


def _is_quoted_status(tree: Node, path: KeyPath, leaf: Node) -> bool:
    if leaf.plain or leaf.filled or not is_quoted_status(leaf.text()):
        return False
    check = locate(path[: -1 if path[-1] == "expect" else -2], tree)[1].mapping()
    url = written_key("url", check)
    is_http = url is not None and str(check[url].value).startswith(("http", "/"))
    return is_http and check.keys().isdisjoint(("status", "expect_status"))


def _is_free_text(path: KeyPath) -> bool:
    return is_literal(path) or not _FREE_TEXT_KEYS.isdisjoint(path[1 + (path[0] == "services") :])


def _doubt(key: str | int, leaf: Node) -> str | None:
    text = leaf.text()
    if key == "every" and (match := re.fullmatch(r"([0-9]{1,9}) ?ms", text)) and int(match[1]) < MIN_INTERVAL_MS:
        return f"{text} means milliseconds, a heavy load on the service; for minutes write {match[1]}m"
    if re.fullmatch(r"\w+://\S+\s+", text):
        return "this URL ends with a blank, which is sent as part of it; remove it, or write %20"
    return _bare_number_doubt(key, text)


def _bare_number_doubt(key: str | int, text: str) -> str | None:
    """Warn of a bare number that looks like milliseconds."""
    if not re.fullmatch(r"[0-9]{1,9}", text):
        return None
    number = int(text)
    is_long_timeout = key == "within" and number > MAX_BARE_TIMEOUT_SECONDS
    is_odd_interval = key in ("every", "page_after") and number >= 500 and number % 500 == 0 and number % 3600 != 0
    return f"{text} is read as seconds; write {text}ms or {text}s" if is_long_timeout or is_odd_interval else None


def _unreachable_latency_limits(tree: Node, cfa: CfaConfig) -> Iterator[str]:
    for name, objective in cfa.objectives.slow.items():
        service, limit = cfa.inventory.services.get(name), objective.limit_ms / 1000
        checks = [check for check in service.checks.values() if check.timeout_seconds <= limit] if service else []
        if not checks:
            continue
        path, node, _ = locate(("services", name, "slow"), tree)
        timeout_key = "within"
        if len(path) < 3:
            (path, node, _), timeout_key = locate(("cfa", "objectives", "slow", name), tree), "deadline_seconds"
        yield node.message(
            path,
            f"{checks[0].id} can never be slow, because it fails after {checks[0].timeout_seconds:g} s; "
            f"set {timeout_key} above {limit:g} s, or lower this limit",
        )
