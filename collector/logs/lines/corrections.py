"""Correct the entries of programs that log a request unusually, and empty those that are no request (pure)."""

from collections.abc import Callable
from typing import Any, NamedTuple

from collector.logs.lines.entries import Entry


class Correction(NamedTuple):
    """A change to an *entry*, a line's values by key. ``apply`` is called if the value under ``key`` passes ``may_apply``.

    The test is separate so that the fast JSON reader, which decodes only some values, can tell from that one key which
    lines it must decode whole. If the value is an object, ``may_apply`` must not look into it, since that reader may
    have left out its contents.
    """

    key: str
    may_apply: Callable[[Any], bool]
    apply: Callable[[Entry], Entry]


def corrected(entry: Entry) -> Entry:
    """Return an entry of JSON after all corrections."""
    for key, may_apply, apply in CORRECTIONS:
        if key in entry and may_apply(entry[key]):
            entry = apply(entry)
            if apply is completed_w3c:  # its keys are a standard's, so the rules for other programs do not concern it
                break
    return entry


def may_need_correction(entry: Entry) -> bool:
    """Return whether any correction would look at an entry."""
    return any(key in entry and may_apply(entry[key]) for key, may_apply, _ in CORRECTIONS)


def completed_w3c(entry: Entry) -> Entry:
    """Give an entry with the keys of the W3C format a whole time, a unit for its duration, and the usual status."""
    if "date" in entry and "time" in entry:
        entry["time"] = f"{entry['date']}T{entry['time']}Z"
    # The standard has seconds with a fraction, and IIS has whole milliseconds.
    if str(entry.get("time-taken")).isdecimal():
        entry["time-taken"] = f"{entry['time-taken']}ms"
    if entry.get("sc-status") == "000":  # CloudFront's caller has left
        entry["sc-status"] = "499"
    # CloudFront's real-time log has the distribution here. The standard log has the viewer's host, and exports of it
    # may call the distribution cs_host, so the names alone do not tell which is which.
    if "cs-host" in entry and str(entry.get("x-host-header")).endswith(".cloudfront.net"):
        entry["viewer-host"] = entry["cs-host"]
    return entry


def _lift_message(entry: Entry) -> Entry:
    """Take the request out of the message, where winston has it, and shippers that have parsed the line."""
    return {**entry["message"], **entry}


def _drop_caddys_error(entry: Entry) -> Entry:
    """Caddy logs this request in an access entry too."""
    return {} if "ts" in entry else entry


def _drop_passed_on(entry: Entry) -> Entry:
    """One of Front Door's servers may have passed this request on to another."""
    return {} if _within(entry, "properties").get("isReceivedFromClient") is False else entry


def _mark_aborted(entry: Entry) -> Entry:
    """Give a status to a request whose caller has left, for which pino logs none."""
    if _within(entry, "res").get("statusCode", "") is None:
        entry["res"]["statusCode"] = 499
    return entry


def _add_googles_zero(entry: Entry) -> Entry:
    """Google leaves out a status of zero."""
    if entry["jsonPayload"].keys() & {"statusDetails", "proxyStatus"}:
        _within(entry, "httpRequest").setdefault("status", 0)
    return entry


def _mark_websocket(entry: Entry) -> Entry:
    """Caddy 2.6 logs a WebSocket like a caller that has left."""
    return entry | {"status": 101} if "Upgrade" in _within(entry, "resp_headers") else entry


def _mark_tcp(entry: Entry) -> Entry:
    """Give a plain TCP connection the method that Envoy writes for it in text."""
    return entry | {"method": "-"} if "response_code" in entry else entry


def _within(entry: Entry, key: str) -> Entry:
    inner = entry.get(key)
    return inner if isinstance(inner, dict) else {}


def _is_object(value: object) -> bool:
    return isinstance(value, dict)


CORRECTIONS = (
    Correction("message", _is_object, _lift_message),
    Correction("logger", lambda name: str(name).startswith(("http.log.error", "http.handlers.")), _drop_caddys_error),
    Correction("properties", _is_object, _drop_passed_on),
    Correction("sc-status", lambda _: True, completed_w3c),
    Correction("msg", lambda text: text == "request aborted", _mark_aborted),
    Correction("jsonPayload", _is_object, _add_googles_zero),
    Correction("status", lambda status: status == 0, _mark_websocket),
    Correction("method", lambda method: method is None, _mark_tcp),
)
