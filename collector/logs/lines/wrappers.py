"""Take lines out of what syslog, container runtimes and shippers put around them (pure).

A *wrapper* is a prefix, such as ``2026-01-31T12:00:00Z stdout F``, or a record that holds the line, such as Docker's
``{"log": "…", "stream": "stdout"}``. A container's runtime also cuts a long line into *pieces*, and wraps each of them.
"""

import re
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime
from typing import NamedTuple

from collector.logs.lines.entries import Entry, json_entry
from collector.logs.lines.log_format import METHODS

LINE_LENGTH_MAX = 64 * 1024
UNREADABLE_LINE = "?"
"""It takes the place of a line that is too long or torn, so that the line is counted as unreadable."""
WRAPPERS_MAX = 4
"""A shipper's record may hold a container's line, which holds a line of syslog, which has colours."""
REPEATS_MAX = 100_000
"""So many lines are added to one block for rsyslog's "message repeated". One unreadable line stands for any more."""

_ISO_TIME = r"\d{4}-\d\d-\d\dT[^ ]++"
_PROGRAM = r"(?!/docker-entrypoint)[\w./\[\]-]++"
"""A program's name in syslog. Behind Docker's time, the messages of ``/docker-entrypoint.sh`` would pass for syslog."""
_JOURNALS_TIME = r"[A-Z][a-z]{2} \d{4}-[\d-]{5} [\d:]{8} [A-Z\d+-]{3,5}|\d{10}\.\d{6}"
"""As ``journalctl -o short-full`` and ``-o short-unix`` write it."""
_SYSLOGS_TIME = rf"[A-Z][a-z]{{2}} [ \d]\d [\d:]{{8}}(?:\.\d{{6}})?|{_ISO_TIME}|{_JOURNALS_TIME}"
_OLDER_SYSLOG = rf"(?:<\d+>)?(?:{_SYSLOGS_TIME}) (?:[^ ]++(?<!:) )?{_PROGRAM}: "
_RFC_5424 = r"(?:\d++ )?<\d+>1 (?:[^ ]++ ){5}(?:-|(?:\[[^\]]*+\])+) "
SYSLOG = f"{_OLDER_SYSLOG}|{_RFC_5424}"
_PREFIXES = {
    "Kubernetes' container runtimes": rf"{_ISO_TIME} (?P<stream>stdout|stderr) (?P<tag>[FP])(?: |$)",
    "syslog and journalctl": SYSLOG,
    "docker compose logs": r"[A-Za-z][\w.@-]*+ ++\|(?: |$)",
    "docker or kubectl logs --timestamps": r"\d{4}-\d\d-\d\dT[\d:]{8}\.\d{4,9}(?:Z|[-+][\d:]{5})(?: |$)",
    "kubectl logs --prefix": r"\[pod/[^\]]++\] ",
    "pm2 logs": r"\d++\|[\w.-]++ *+\| |\d{4}-\d\d-\d\dT[\d:]{8}: ",
}
ANY_PREFIX = "|".join(_PREFIXES.values())
_PREFIX = re.compile(ANY_PREFIX, re.ASCII)
_CLOUDWATCH_ROW = re.compile(
    r'(?:\d{13}|\d{4}-[\d :-]{14}\.\d{3}),(?:"(?P<quoted>(?:[^"]++|"")*)"|(?P<bare>[^",]*+))(?:,[^, ]*+){0,2}'
)
"""An export of CloudWatch has the time, the line and perhaps the names of the stream and of its group."""
_REPEATED = re.compile(r" ?message repeated (?P<times>\d{1,9}) times: \[ ?(?P<text>.*)\]")
_COLOUR = re.compile(r"\x1b\[[\d;]*+m")
_LINE_KEYS = ("log", "MESSAGE", "message", "textPayload")
"""The keys under which Docker and Fluent Bit, journald, Vector and Filebeat, and Google's export have the line."""
_REQUESTS_KEYS = frozenset({"method", "req", "request", "statusCode", "status_code"})
_ACCESS_LINE = re.compile(
    rf"(?:{METHODS}) /[^ ]*+ [\d-]"
    rf'|(?:[^ "\[]++ ){{2,4}}(?:\[[^\]]++\] ")?(?:{METHODS}) [^ ]++ HTTP/[\d.]++"? [\d-]'
)
"""The formats of morgan. A message that only mentions a request does not begin like this."""
_DOCKER_PIECE_BYTES = range(16_384, 16_400)
"""Docker cuts lines at 16 KiB, and replaces the bytes of a character that it cuts."""


class Unwrapped(NamedTuple):
    """A line's ``text``, and the ``prefix`` that was removed. A long line comes in pieces, which share a ``stream``."""

    prefix: str
    text: str
    stream: str = ""
    is_continued: bool = False


def compose_service(prefix: str) -> str:
    """Return the service that ``docker compose logs`` names in a prefix, without its replica's number."""
    container, bar, _ = prefix.partition(" |")
    return re.sub(r"[-_]\d+$", "", container.strip()) if bar else ""


def unwrap(lines: Iterable[Unwrapped]) -> Iterator[Unwrapped]:
    """Remove one more wrapper from each line that has one, and join the pieces of long lines."""
    beginnings: dict[str, str] = {}  # by stream, the joined pieces of a line whose last piece is still to come
    repeats_left = REPEATS_MAX
    for line in lines:
        inner = without_wrapper(line.text)
        stream = line.stream + inner.stream
        text = beginnings.pop(stream, "") + inner.text
        if inner.is_continued:
            beginnings[stream] = text[: LINE_LENGTH_MAX + 1]
        elif len(text) > LINE_LENGTH_MAX:
            yield Unwrapped("", UNREADABLE_LINE)
        elif inner.prefix and (repeated := _REPEATED.fullmatch(text)):
            times = min(int(repeated["times"]), repeats_left)
            repeats_left -= times
            yield from [Unwrapped(line.prefix + inner.prefix, repeated["text"], stream)] * times
            if times < int(repeated["times"]):
                yield Unwrapped("", UNREADABLE_LINE)
        else:
            yield Unwrapped(line.prefix + inner.prefix, text, stream)
    for _ in beginnings:  # these lines never got their last piece
        yield Unwrapped("", UNREADABLE_LINE)


def innermost(line: str) -> Unwrapped:
    """Remove all wrappers of a single line. Stop at one which says that the line is only a piece of a longer one."""
    result = Unwrapped("", line)
    for _ in range(WRAPPERS_MAX):
        inner = without_wrapper(result.text)
        if result.is_continued or inner.text == result.text:
            break
        result = inner._replace(stream=result.stream + inner.stream)
    return result


def without_wrapper(line: str) -> Unwrapped:
    """Remove a line's outermost wrapper, or else its colours."""
    if prefix := _PREFIX.match(line):
        is_partial = prefix["tag"] == "P"  # Kubernetes' runtimes tag the last piece of a line with F
        return Unwrapped(prefix[0], line[prefix.end() :], prefix["stream"] or "", is_continued=is_partial)
    if row := _CLOUDWATCH_ROW.fullmatch(line):
        return Unwrapped("", (row["quoted"] or row["bare"] or UNREADABLE_LINE).replace('""', '"'))
    if "\x1b" in line:
        return Unwrapped("", _COLOUR.sub("", line))
    return _line_in(json_entry(line)) or Unwrapped("", line)


def _line_in(record: Entry) -> Unwrapped | None:
    """Return the line that a record of JSON wraps, or None if the record is no wrapper."""
    # An object with a method or a status is itself a logged request. If only its message were kept, the request could
    # be taken for a mere note.
    if "log" not in record and (record.keys() & _REQUESTS_KEYS or str(record.get("status")).isdecimal()):
        return None
    if "log" not in record and "level" in record:
        return _access_line_in(record)
    if "run.googleapis.com" in str(record.get("logName")):  # Cloud Run logs each request in an entry of its own
        return None
    for key in _LINE_KEYS:
        text = _as_line(record.get(key))
        # A single word, such as "access", names the log, unless it is the last piece of a container's line.
        if text is not None and ("stream" in record or not text.isidentifier()):
            # Only a container's time is that of the line. A shipper's may be that of reading it.
            prefix = f"{record['time']} " if "stream" in record and "time" in record else ""
            stream = f"{record.get('stream')} {record.get('file')} {record.get('CONTAINER_ID')}"
            return Unwrapped(prefix, " ".join(text.splitlines()), stream, _is_continued(record, text))
    return None


def _access_line_in(record: Entry) -> Unwrapped | None:
    """Return the line that an application has sent through a logger such as winston or pino."""
    text = _COLOUR.sub("", str(record.get("message") or record.get("msg"))).strip()
    if not _ACCESS_LINE.match(text):
        return None
    time = record.get("timestamp") or record.get("time") or ""
    if isinstance(time, int) and 1e11 < time < 1e13:  # pino's milliseconds
        time = datetime.fromtimestamp(time / 1000, UTC).isoformat()
    return Unwrapped(f"{time} ", " ".join(text.splitlines()))


def _as_line(value: object) -> str | None:
    # journald lists the bytes of a line that has colours.
    if isinstance(value, list) and all(isinstance(byte, int) and 0 <= byte < 256 for byte in value):
        return _COLOUR.sub("", bytes(value).decode(errors="replace"))
    return value if isinstance(value, str) else None


def _is_continued(record: Entry, text: str) -> bool:
    """Return whether a record's ``text`` is a piece of a long line, and not its last."""
    if record.get("CONTAINER_PARTIAL_MESSAGE") == "true":  # Docker's mark in journald
        return True
    # Shippers pass on the runtime's tag under one of two keys. It is F for a whole line or a last piece.
    if record.keys() >= {"log", "stream"} and record.get("_p", record.get("logtag")) != "F":
        # A shipper that has joined the pieces keeps the tag of the first, so the length decides.
        return not text.endswith("\n") and len(text.encode()) in _DOCKER_PIECE_BYTES
    return False
