"""Tell which labels of a counter may be shown as a lead, and mask their values (pure)."""

import re
from collections.abc import Collection
from functools import lru_cache

from collector.config.scrape import CountedRequests
from collector.config.selector import matchers_in
from collector.ingest.status_labels import is_status_label
from collector.scrape.exposition import labels_of
from collector.scrape.observers import ZONE_LABELS
from fivenines_core.model.masking import SECRET_NAME, without_secrets
from fivenines_core.model.routes import routes_of
from fivenines_core.wire.leads import METHOD, RARE, ROUTE

VERSION, ZONE, SERVER, CLIENT, POD, INSTANCE = "version", "zone", "server", "client", "pod", "instance"
USUAL_FIELDS = (ROUTE, "http_route", "path", "uri", "handler", VERSION, SERVER, CLIENT, POD, INSTANCE, ZONE, METHOD)
"""If several explain the failures equally well, the first is named."""
NAME_LENGTH_MAX = 60
READ_LENGTH_MAX = 500
CACHED_MAX = 20_000

Fields = tuple[tuple[str, str], ...]
"""Names with their values."""

# Each of these matches one word of a label's name.
_OUTCOME = re.compile(r"code|rc|rcode|flags?|reason|cause|state|classification|ok|err|errno|fault|succe.*|fail.*")
_PERSON = re.compile(
    r".*user.*|.*mail.*|(client|remote|account|customer).*|uid|login|member|consumer|caller|subject|sub|principal"
    r"|owner|phone|forwarded|xff|referr?er"
)
_ADDRESS = re.compile(r"ip|addr|address|peer")
_DEPLOYED = re.compile(r"server|upstream|backend|destination|instance|pod|node|version|revision|commit")

_EMAIL = re.compile(r"(@|%40)[\w-]+\.\w")
_IP_ADDRESS = re.compile(r"\d+(\.\d+){3}|(?<!\w)[0-9a-f]{0,4}(:[0-9a-f]{0,4}){2,}(?!\w)", re.IGNORECASE)
_PLACEHOLDER = re.compile(r"\{[a-z_]+\d?(\?|:\[.*)?\}|<[a-z_:]+\d?>|:[a-z_]+\d?", re.IGNORECASE)
"""A variable in a framework's template of a route, such as ``{id}``, ``<int:id>`` or ``:id``."""


class LeadFields:
    """The fields of one source. ``of`` returns those of a sample's labels, which it parses only once."""

    def __init__(self, settings: CountedRequests, replica_labels: Collection[str]) -> None:
        # A route in ``bad`` only says where a status counts as failed.
        deciding = {matcher.label for matcher in matchers_in(settings.bad)} - set(USUAL_FIELDS)
        self._left_out = {settings.part, *deciding, *replica_labels}
        self._names = dict.fromkeys(ZONE_LABELS, ZONE)
        if settings.version_label and not settings.build_info:
            self._names[settings.version_label] = VERSION
        self._shown = lru_cache(CACHED_MAX)(_shown)
        self.of = lru_cache(CACHED_MAX)(self._fields)

    def _fields(self, sample: str) -> Fields:
        labels = labels_of(sample)
        if labels.get(POD):  # it names the same process more readably
            labels.pop(INSTANCE, None)
        fields = []
        for label, value in labels.items():
            if value and label not in self._left_out and _may_lead(label):
                name = self._names.get(label, label)
                fields.append(self._shown(name, value[:READ_LENGTH_MAX]))
        return tuple(fields)


@lru_cache(maxsize=1024)
def _may_lead(label: str) -> bool:
    if label.startswith("__") or len(label) > NAME_LENGTH_MAX:
        return False
    if is_status_label(label) or _has_word(label, _OUTCOME):  # it would always have all the failures
        return False
    if SECRET_NAME.search(label) or _has_word(label, _PERSON):
        return False
    return _has_word(label, _DEPLOYED) or not _has_word(label, _ADDRESS)


def _has_word(label: str, word: re.Pattern[str]) -> bool:
    """Return whether one word of a label's name matches. ``client_ip`` and ``clientIp`` both have the word ``ip``."""
    return any(word.fullmatch(each.lower()) for each in re.findall("[A-Z]?[a-z]+|[A-Z]+", label))


def _shown(name: str, value: str) -> tuple[str, str]:
    """Return a field with its value masked, or with ``RARE`` for one that may name a person."""
    value = without_secrets(value)
    # A server's address is no client's, and the name of a pod or a commit only looks like a token.
    is_deployed = _has_word(name, _DEPLOYED) and "/" not in value.replace("://", "")
    if not is_deployed:
        value = without_secrets(_route(value) if "/" in value else value, anywhere=True)
    is_personal = _EMAIL.search(value) or (_IP_ADDRESS.search(value) and not is_deployed)
    return name, RARE if is_personal else value


def _route(path: str) -> str:
    """Return a path's route, in which a template's placeholders such as ``{id}`` stay."""
    (route,) = routes_of([path])
    if "://" in path:
        return route
    segments = zip(path.split("/"), route.split("/"), strict=False)
    return "/".join(written if _PLACEHOLDER.fullmatch(written) else masked for written, masked in segments)
