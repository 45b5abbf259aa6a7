"""Translate what each program logs about the end of a request into one common status (pure).

A line answers two questions, each in its program's own words: was it a customer's request, and who ended it? The first
row of ``MEANINGS`` that fits decides. ``docs/reference/log-formats.md`` has the same table for users.

A line's *flags* are the field in which its program says why a request ended, such as Envoy's ``UH`` or Heroku's
``H18``.
"""

import re
from functools import lru_cache
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from collector.logs.lines.columns import ParsedLines
from collector.logs.lines.log_format import FLAGS, METHOD, STATUS, USER_AGENT
from collector.logs.verdicts import CALLER_LEFT, NO_RESPONSE, NOT_A_REQUEST

BAD_REQUEST = "400"
BLOCKED = "403"
HEROKUS_IDLE_TIMEOUT = "H15"
STALLED_RESPONSE_SECONDS = 90
"""Heroku waits 30 seconds for the first byte and 55 for the next. A connection that lasted longer was a stream."""
_CLOUDFLARES_AGENT = "early hints"
_APACHES_AGENT = "(internal dummy connection)"
"""The ends of the user agents with which Cloudflare and Apache call themselves."""
_LENGTH_MAX = 200
"""A stranger chooses the method, and long ones must not fill the cache."""
_ANY = ".*"
_NONE = "0|000|-|-1"
"""The ways to write that no response was sent."""
_SUCCESS = r"2\d\d"


class Meaning(NamedTuple):
    """A line whose ``status``, ``flags`` and ``method`` match these patterns has the ``common_status``."""

    status: str
    flags: str
    common_status: str
    method: str = _ANY


def _among(flags: str) -> str:
    """Return the pattern for a list of Envoy's flags that has one of these."""
    return rf"(.*,)?({flags})(,.*)?"


MEANINGS = (
    # Envoy, AWS and Squid log connections without a request. Envoy's JSON may leave out their method.
    Meaning("0|000|-", _ANY, NOT_A_REQUEST, method="-"),
    Meaning("0|-", "-", NOT_A_REQUEST, method=""),
    # HAProxy. The first letter says who ended the request: C the caller, P the proxy, S or D the server.
    Meaning("-1", "[Cc]R.*", BAD_REQUEST),
    Meaning(_ANY, "C[HQC].*", CALLER_LEFT),
    Meaning("-1", "C[DL].*", CALLER_LEFT),  # over HTTP/2
    Meaning(r"-1|5\d\d", "[PC]T.*", BLOCKED),  # tarpit
    Meaning("-1", "PR.*", BLOCKED),  # reject and silent-drop
    Meaning(_SUCCESS, "[SPD]D.*", NO_RESPONSE),  # the body was broken off. A timeout may be an idle event stream
    # Envoy. Before 1.30, a caller that left over HTTP/2 had no flag.
    Meaning(_NONE, _among("DC|DR"), CALLER_LEFT),
    Meaning("0", "-", CALLER_LEFT),
    Meaning("0", _among("DPE"), BAD_REQUEST),
    Meaning("408", _among("SI"), NO_RESPONSE),  # the stream was idle, perhaps because the service hung
    # It answers a call of gRPC with 200 even if it does so itself.
    Meaning(_SUCCESS, _among("UH|UF|UO|UT|UC|UR|LR|UPE|NC|DF|OM|DO|UDO|RLSE|FI|NFCF"), NO_RESPONSE),
    Meaning(_SUCCESS, _among("NR"), "404"),
    Meaning(_SUCCESS, _among("RL"), "429"),
    Meaning(_SUCCESS, _among("UAEX"), BLOCKED),
    Meaning(_SUCCESS, _among("IH|DPE"), BAD_REQUEST),
    # Squid. It logs each step of a TLS handshake that it inspects.
    Meaning("000", "(TAG_)?NONE(_NONE)?", NOT_A_REQUEST),
    Meaning("000", r"\w+(?<!TIMEDOUT)_ABORTED", CALLER_LEFT),
    # Heroku
    Meaning("503", "H27", CALLER_LEFT),
    Meaning(_SUCCESS, "H18", NO_RESPONSE),  # the body was broken off
    Meaning(_ANY, "H28", NOT_A_REQUEST),  # a stream that its caller has left idle
    # Cloudflare's requests to itself
    Meaning(_ANY, r"earlyHintsCache|edgeWorker\w+|imageResizing|inBrowserChallenge", NOT_A_REQUEST),
    Meaning(_ANY, "alwaysOnline|healthcheck|purge|sslDetector", NOT_A_REQUEST),
    # Google's load balancers. The regional ones put the cause among other words.
    Meaning("0", ".*client_disconnected_before_any_response.*", CALLER_LEFT),
    Meaning("0", ".*client_(timed_out|cert_).*", BAD_REQUEST),
    Meaning(r"5\d\d", ".*denied_by_security_policy.*", BLOCKED),
    Meaning(_SUCCESS, ".*backend_connection_closed_after_partial_response_sent.*", NO_RESPONSE),
    Meaning("404", ".*(config_not_found|retriable_error).*", NO_RESPONSE),  # faults within Google
    # Cloud Run refuses a request for lack of an instance, in two wordings. An application's own 429 has no message.
    Meaning("429", "The request was aborted .* available instance.*", NO_RESPONSE),
    # Azure's Front Door
    Meaning("0", "ClientDisconnected", CALLER_LEFT),
    # AWS' load balancers
    Meaning("460", _ANY, CALLER_LEFT),
    # Caddy and morgan have no flags. They log 0 and a dash for a caller that has left.
    Meaning("0|-", "", CALLER_LEFT),
    Meaning(_NONE, _ANY, NO_RESPONSE),
)


def common_status(status: str, flags: str, method: str) -> str:
    """Return the status that settings see, which is the logged one unless a row says otherwise."""
    return _looked_up(status, flags[:_LENGTH_MAX], method[:_LENGTH_MAX])


@lru_cache(maxsize=4096)
def _looked_up(status: str, flags: str, method: str) -> str:
    for row in MEANINGS:
        if re.fullmatch(row.status, status) and re.fullmatch(row.flags, flags) and re.fullmatch(row.method, method):
            return row.common_status
    return status


def no_requests_among(lines: ParsedLines) -> NDArray[np.bool_]:
    """Mark the lines that only their duration or their user agent shows to be no customer's request."""
    agents = lines.columns[USER_AGENT]
    flags = lines.columns[FLAGS]
    # Any caller can send such an agent, so the rest of the line must fit too. Apache asks itself for OPTIONS.
    is_marked: NDArray[np.bool_] = agents.converted(lambda agent: agent.endswith(_APACHES_AGENT))
    is_marked &= lines.columns[METHOD].converted(("OPTIONS", "").__contains__)
    if lines.conventions.is_cloudflare:
        lacks_source = flags.converted("".__eq__)  # Cloudflare's flags are its field ClientRequestSource
        is_marked |= lacks_source & agents.converted(lambda agent: agent.endswith(_CLOUDFLARES_AGENT))
    if lines.conventions.may_be_traefik:
        # Traefik logs a duration but no status for a WebSocket, and older versions also for a scanner's 404.
        is_marked |= lines.columns[STATUS].converted(("0", "-").__contains__) & ~np.isnan(lines.seconds)
    if HEROKUS_IDLE_TIMEOUT in flags.values:
        is_marked |= flags.converted(HEROKUS_IDLE_TIMEOUT.__eq__) & (lines.seconds > STALLED_RESPONSE_SECONDS)
    return is_marked
