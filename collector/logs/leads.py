"""Tally a log's requests by route, method, upstream, host and writer (pure).

Reading those fields costs a quarter more for each line. So a busy log is tallied only in samples, until requests fail.
"""

import re
from dataclasses import replace
from math import inf

import numpy as np

from collector.config.logs import LoggedRequests
from collector.leads.tallying import Items, Tallying, Values
from collector.logs.judging import Requests
from collector.logs.labels import as_label, client_address
from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.log_format import CLIENT, HOST, METHOD, PATH, REQUEST_ID, UPSTREAM, UPSTREAM_ADDRESS
from collector.logs.verdicts import COUNTED, FAILURES, Verdict
from fivenines_core.model.routes import routes_of
from fivenines_core.wire import leads
from fivenines_core.wire.leads import ABSENT, RARE, FieldTally

FIELDS = (PATH, METHOD, UPSTREAM, UPSTREAM_ADDRESS, HOST, CLIENT, REQUEST_ID)
BUSY_LINES_PER_MINUTE = 30_000
SAMPLE_SECONDS = 5
"""So much of each minute is tallied in a busy log without unusual failures."""
UNUSUAL_FAILURES = 3
UNUSUAL_SHARE = 0.005
ALERT_SECONDS = 30
"""Everything is tallied for this long after unusual failures of a part, or of the whole service.

Failures are unusual if one block of lines has at least ``UNUSUAL_FAILURES``, and they make up ``UNUSUAL_SHARE`` of it.
"""
ADDRESS_SECONDS = 300
ADDRESSES_MAX = 50_000
_REQUEST_ID = re.compile(r"(?=.*\d)[\w=-]{6,64}", re.ASCII)
_METHOD = re.compile(r"[A-Z]{3,12}")
"""Strangers may have written a request id or a method, so only those that look like one are passed on."""


class LogTallies:
    """The tallies of one log."""

    def __init__(self, log: LoggedRequests) -> None:
        self._log = log
        self._tallying = Tallying()
        self._lines_by_minute: dict[float, int] = {}
        self._unusual_at = -inf
        self._addresses: set[int] = set()
        self._addresses_since = -inf
        self._earlier_addresses = 0

    def are_wanted(self, now: float) -> bool:
        """Return whether the ``FIELDS`` are to be read from the next lines."""
        is_busy = max(self._lines_by_minute.values(), default=0) > BUSY_LINES_PER_MINUTE
        is_due = now % 60 < SAMPLE_SECONDS or now - self._unusual_at < ALERT_SECONDS
        return self._log.leads and (is_due or not is_busy)

    def note(self, requests: Requests, now: float) -> None:
        """Take in how busy the log is, and whether its requests fail."""
        minute = now // 60
        self._lines_by_minute = {each: self._lines_by_minute.get(each, 0) for each in (minute - 1, minute)}
        self._lines_by_minute[minute] += len(requests.verdict)
        # ``failed`` and ``lines`` have an element for each part, and a last one for the whole service.
        by_part = np.bincount(requests.part, weights=np.isin(requests.verdict, FAILURES))
        failed = np.append(by_part, by_part.sum())
        lines = np.append(np.bincount(requests.part), len(requests.part))
        if ((failed >= UNUSUAL_FAILURES) & (failed >= UNUSUAL_SHARE * lines)).any():
            self._unusual_at = now

    def tally(
        self, lines: ParsedLines, requests: Requests, parts: list[str], writer: str, now: float
    ) -> list[FieldTally]:
        """Return the tally of lines that have the ``FIELDS``, unless none counts."""
        is_counted = np.isin(requests.verdict, COUNTED)
        if not is_counted.any():
            return []
        counted = requests.where(is_counted)
        columns = {field: Values(*lines.columns[field].where(is_counted)) for field in FIELDS}
        clients = columns[CLIENT].renamed(list(map(client_address, columns[CLIENT].texts)))
        items = Items(
            good=(counted.verdict == Verdict.GOOD).astype(np.int64),
            failed=(counted.verdict != Verdict.GOOD).astype(np.int64),
            part=Values(parts, counted.part),
            fields=self._fields(columns, writer) | _fields_of_lost_routes(columns[HOST], counted),
            client=clients,
            request_id=columns[REQUEST_ID],
        )
        tally = self._tallying.tally(items, now)
        rows = (row if _REQUEST_ID.fullmatch(row.request_id) else row._replace(request_id="") for row in tally.rows)
        return [replace(tally, rows=tuple(rows), addresses=self._count_addresses(clients.texts, now))]

    def _fields(self, columns: dict[str, Values], writer: str) -> dict[str, Values]:
        paths, methods, hosts = columns[PATH], columns[METHOD], columns[HOST]
        upstreams = columns[UPSTREAM_ADDRESS] if any(columns[UPSTREAM_ADDRESS].texts) else columns[UPSTREAM]
        fields = {
            leads.ROUTE: paths.renamed(routes_of(paths.texts)),
            leads.UPSTREAM: upstreams.renamed(list(map(_last_upstream, upstreams.texts))),
            leads.METHOD: methods.renamed([text if _METHOD.fullmatch(text) else ABSENT for text in methods.texts]),
        }
        if self._log.part != HOST:  # a message names the failing parts anyway
            fields[HOST] = hosts.renamed([as_label(HOST, text) for text in hosts.texts])
        kind = "log" if self._log.files else "shipper"
        fields[kind] = Values([_name_of_writer(writer)], np.zeros_like(paths.indexes))
        return fields

    def _count_addresses(self, addresses: list[str], now: float) -> int:
        """Note client addresses, and return how many distinct ones the log has had lately.

        They are counted in periods of ``ADDRESS_SECONDS``. The previous period's count holds until it is exceeded.
        """
        if abs(now - self._addresses_since) > ADDRESS_SECONDS:
            self._earlier_addresses = len(self._addresses)
            self._addresses = set()
            self._addresses_since = now
        if len(self._addresses) < ADDRESSES_MAX:
            self._addresses.update(hash(address) for address in addresses if address)
        return max(len(self._addresses), self._earlier_addresses)


def _fields_of_lost_routes(hosts: Values, requests: Requests) -> dict[str, Values]:
    """Return the host and the status of the requests whose route the proxy has lost, if there are any."""
    is_lost = requests.verdict == Verdict.LOST_ROUTE
    if not is_lost.any():
        return {}
    names = np.array([as_label(HOST, text) or RARE for text in hosts.texts], object)
    return {
        leads.LOST_HOST: Values.of(np.where(is_lost, names[hosts.indexes], ABSENT).tolist()),
        leads.LOST_STATUS: Values.of(np.where(is_lost, requests.status.astype(str), ABSENT).tolist()),
    }


def _last_upstream(logged: str) -> str:
    """Return the server that gave the response. After a retry, nginx lists all that it has tried."""
    return as_label(UPSTREAM, re.split(", | : ", logged)[-1])


def _name_of_writer(writer: str) -> str:
    """Leave out the folder of a container's log, since the long name that follows would be cut off."""
    return re.sub(r"^the shipper (at )?|^/var/(log/pods|log/containers|lib/docker/containers)/", "", writer)
